import io.camunda.client.CamundaClient;
import io.camunda.client.api.command.ClientHttpException;
import io.camunda.client.api.command.ClientStatusException;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Starts orders over REST and gRPC with the client's retries, until there is input. Prints "order
 * ORDER OUTCOME" for each.
 */
public final class JavaRetries {
  private static final AtomicInteger ORDERS = new AtomicInteger();
  private static volatile boolean isOver;

  public static void main(String[] arguments) throws Exception {
    var threads = Executors.newCachedThreadPool();
    List<Future<?>> starters = new ArrayList<>();
    for (String name : List.of("java-rest", "java-grpc")) {
      CamundaClient client =
          CamundaClient.newClientBuilder()
              .applyEnvironmentVariableOverrides(false)
              .restAddress(URI.create(System.getenv("CAMUNDA_REST_ADDRESS")))
              .grpcAddress(URI.create("http://" + System.getenv("ZEEBE_ADDRESS")))
              .preferRestOverGrpc(name.equals("java-rest"))
              .useDefaultRetryPolicy(true)
              .build();
      for (boolean isAwaited : new boolean[] {false, false, true, true, true, true}) {
        starters.add(threads.submit(() -> keepStarting(client, name, isAwaited)));
      }
    }
    System.in.read();
    isOver = true;
    int exitCode = 0;
    for (Future<?> starter : starters) {
      try {
        starter.get();
      } catch (Exception error) {
        error.printStackTrace();
        exitCode = 1;
      }
    }
    System.exit(exitCode);
  }

  private static Void keepStarting(CamundaClient client, String name, boolean isAwaited)
      throws InterruptedException {
    while (!isOver) {
      String order = name + "-" + ORDERS.getAndIncrement();
      System.out.println("order " + order + " " + start(client, order, isAwaited));
      Thread.sleep(20);
    }
    return null;
  }

  private static String start(CamundaClient client, String order, boolean isAwaited) {
    var command =
        client
            .newCreateInstanceCommand()
            .bpmnProcessId("pause")
            .latestVersion()
            .variables(Map.of("order", order));
    try {
      if (isAwaited) {
        command.withResult().requestTimeout(Duration.ofSeconds(3)).send().join();
      } else {
        command.send().join();
      }
      return "started";
    } catch (ClientHttpException error) {
      return switch (error.code()) {
        case 503 -> "refused";
        case 502, 504 -> "unknown";
        default -> throw error;
      };
    } catch (ClientStatusException error) {
      return switch (error.getStatusCode()) {
        case UNAVAILABLE, RESOURCE_EXHAUSTED -> "refused";
        case ABORTED, DEADLINE_EXCEEDED -> "unknown";
        default -> throw error;
      };
    }
  }
}
