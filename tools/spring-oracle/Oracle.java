// Writes each layout of the standard input to the empty working directory, and prints it with Spring's result.

import com.google.gson.*;
import java.io.*;
import java.nio.file.*;
import java.util.*;
import org.springframework.boot.context.config.ConfigDataEnvironmentPostProcessor;
import org.springframework.boot.context.properties.bind.*;
import org.springframework.boot.env.SpringApplicationJsonEnvironmentPostProcessor;
import org.springframework.core.env.*;
import org.springframework.util.FileSystemUtils;

public class Oracle {
  static final List<String> KEYS = List.of("server.port", "server.address", "management.server.port",
      "zeebe.clock.controlled", "zeebe.broker.time-zone", "server.allowed-hosts");

  public static void main(String[] arguments) throws IOException {
    if (new File(".").list().length > 0) throw new IOException("run this in an empty directory");
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      var layout = JsonParser.parseString(line).getAsJsonObject();
      for (var file : layout.getAsJsonObject("files").entrySet()) {
        var path = Path.of(file.getKey()).toAbsolutePath();
        Files.createDirectories(path.getParent());
        Files.writeString(path, file.getValue().getAsString());
      }
      try {
        layout.add("spring", new Gson().toJsonTree(read(layout)));
      } catch (RuntimeException refusal) {
        layout.addProperty("spring", refusal.getClass().getSimpleName());
      }
      System.out.println(layout);
      for (var file : new File(".").listFiles()) FileSystemUtils.deleteRecursively(file);
    }
  }

  static Object read(JsonObject layout) {
    Map<String, Object> variables = new LinkedHashMap<>(), properties = new LinkedHashMap<>();
    layout.getAsJsonObject("environment").asMap().forEach((name, value) -> variables.put(name, value.getAsString()));
    for (var option : variables.getOrDefault("JAVA_OPTS", "").toString().split(" ")) {
      var pair = option.split("=", 2);
      if (pair.length == 2) properties.put(pair[0].substring(2), pair[1]);
    }
    // Like the environment of SpringApplication, it leaves the profiles to the post-processor.
    var environment = new StandardEnvironment() {
      protected String doGetActiveProfilesProperty() { return null; }
      protected String doGetDefaultProfilesProperty() { return null; }
    };
    var sources = environment.getPropertySources();
    sources.replace("systemProperties", new MapPropertySource("systemProperties", properties));
    sources.replace("systemEnvironment", new SystemEnvironmentPropertySource("systemEnvironment", variables));
    new SpringApplicationJsonEnvironmentPostProcessor().postProcessEnvironment(environment, null);
    List<String> program = layout.has("program") ? List.of(layout.get("program").getAsString()) : List.of();
    ConfigDataEnvironmentPostProcessor.applyTo(environment, null, null, program);
    var binder = Binder.get(environment);
    var values = KEYS.stream().map(key -> String.join(",", binder.bind(key, Bindable.listOf(String.class)).orElse(List.of())));
    var active = environment.getActiveProfiles();
    return new TreeMap<>(Map.of("profiles", active.length > 0 ? active : environment.getDefaultProfiles(), "values", values.toList()));
  }
}
