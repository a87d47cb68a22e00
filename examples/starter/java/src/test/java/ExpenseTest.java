import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.camunda.client.CamundaClient;
import io.camunda.client.api.search.enums.ProcessInstanceState;
import io.camunda.client.api.search.request.FinalSearchRequestStep;
import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Plays the process through on a broker of its own, with the real worker. */
@Timeout(60)
final class ExpenseTest {
  private static Process broker;
  private static CamundaClient client;

  /** The broker has free ports, so no other worker takes the jobs. */
  @BeforeAll
  static void start() throws IOException {
    broker = new ProcessBuilder("skep", "dev", "--test", "--port", "0").redirectErrorStream(true).start();
    String line =
        broker.inputReader().lines().filter(it -> it.strip().startsWith("REST API")).findFirst()
            .orElseThrow(() -> new IOException("The broker has not started"));
    client =
        CamundaClient.newClientBuilder()
            .applyEnvironmentVariableOverrides(false)
            .restAddress(URI.create(line.substring(line.indexOf("http"))))
            .build();
    File[] files = new File("models").listFiles((folder, name) -> name.matches(".*\\.(bpmn|dmn|form)"));
    var deployment = client.newDeployResourceCommand().addResourceFile(files[0].getPath());
    for (int index = 1; index < files.length; index++) {
      deployment.addResourceFile(files[index].getPath());
    }
    deployment.send().join();
    Worker.start(client);
  }

  @AfterAll
  static void stop() {
    if (client != null) {
      client.close();
    }
    broker.destroy();
  }

  @Test
  void smallClaimIsPaidAtOnce() throws InterruptedException {
    assertTrue(isPaid(submit(40)));
  }

  @Test
  void largeClaimIsPaidAfterItsApproval() throws InterruptedException {
    long instance = submit(400);
    decide(instance, true);
    assertTrue(isPaid(instance));
  }

  @Test
  void rejectedClaimIsNotPaid() throws InterruptedException {
    long instance = submit(400);
    decide(instance, false);
    assertFalse(isPaid(instance));
  }

  private static long submit(int amount) {
    return client
        .newCreateInstanceCommand()
        .bpmnProcessId("expense")
        .latestVersion()
        .variables(Map.of("purpose", "Books", "amount", amount))
        .send()
        .join()
        .getProcessInstanceKey();
  }

  private static void decide(long instance, boolean approved) throws InterruptedException {
    var task = await(client.newUserTaskSearchRequest().filter(f -> f.processInstanceKey(instance)));
    var variables = Map.<String, Object>of("approved", approved);
    client.newCompleteUserTaskCommand(task.getUserTaskKey()).variables(variables).send().join();
  }

  private static boolean isPaid(long instance) throws InterruptedException {
    await(
        client
            .newProcessInstanceSearchRequest()
            .filter(f -> f.processInstanceKey(instance).state(ProcessInstanceState.COMPLETED)));
    var receipts =
        client.newVariableSearchRequest().filter(f -> f.processInstanceKey(instance).name("receipt"));
    return !receipts.send().join().items().isEmpty();
  }

  /** Repeats a search until it finds something. */
  private static <T> T await(FinalSearchRequestStep<T> search) throws InterruptedException {
    while (true) {
      List<T> items = search.send().join().items();
      if (!items.isEmpty()) {
        return items.get(0);
      }
      Thread.sleep(50);
    }
  }
}
