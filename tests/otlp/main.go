// The OpenTelemetry Collector's OTLP receiver, for tests and benchmarks. It listens on 127.0.0.1
// and appends each request to a file, as a line of OTLP's JSON.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"

	"go.opentelemetry.io/collector/client"
	"go.opentelemetry.io/collector/component/componenttest"
	"go.opentelemetry.io/collector/confmap"
	"go.opentelemetry.io/collector/consumer"
	"go.opentelemetry.io/collector/consumer/consumererror"
	"go.opentelemetry.io/collector/pdata/ptrace"
	"go.opentelemetry.io/collector/receiver/otlpreceiver"
	"go.opentelemetry.io/collector/receiver/receivertest"
)

var (
	grpcPort    = flag.Int("grpc", 0, "port for gRPC")
	httpPort    = flag.Int("http", 0, "port for HTTP")
	path        = flag.String("out", "", "file for the spans; without it they are discarded")
	apiKey      = flag.String("api-key", "", "required value of the header api-key")
	certificate = flag.String("certificate", "", "PEM file with the server's certificate, for TLS")
	key         = flag.String("key", "", "PEM file with its private key")
)

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func protocol(port int) map[string]any {
	settings := map[string]any{"endpoint": fmt.Sprintf("127.0.0.1:%d", port), "include_metadata": true}
	if *certificate != "" {
		settings["tls"] = map[string]any{"cert_file": *certificate, "key_file": *key}
	}
	return settings
}

func main() {
	flag.Parse()
	var out *os.File
	if *path != "" {
		out = must(os.OpenFile(*path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644))
	}
	consume := func(ctx context.Context, traces ptrace.Traces) error {
		if *apiKey != "" && !slices.Contains(client.FromContext(ctx).Metadata.Get("api-key"), *apiKey) {
			return consumererror.NewPermanent(errors.New("wrong api-key"))
		}
		if out == nil {
			return nil
		}
		_, err := out.Write(append(must((&ptrace.JSONMarshaler{}).MarshalTraces(traces)), '\n'))
		return err
	}

	protocols := map[string]any{}
	for name, port := range map[string]int{"grpc": *grpcPort, "http": *httpPort} {
		if port != 0 {
			protocols[name] = protocol(port)
		}
	}
	factory := otlpreceiver.NewFactory()
	config := factory.CreateDefaultConfig()
	check(confmap.NewFromStringMap(map[string]any{"protocols": protocols}).Unmarshal(config))
	ctx := context.Background()
	settings := receivertest.NewNopSettings(factory.Type())
	receiver := must(factory.CreateTraces(ctx, settings, config, must(consumer.NewTraces(consume))))
	check(receiver.Start(ctx, componenttest.NewNopHost()))
	fmt.Println("ready for spans")
	select {}
}
