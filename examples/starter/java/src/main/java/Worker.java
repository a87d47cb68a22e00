import io.camunda.client.CamundaClient;
import io.camunda.client.api.response.ActivatedJob;
import io.camunda.client.api.worker.JobClient;
import java.net.URI;
import java.util.Map;
import java.util.concurrent.CountDownLatch;

/** Pays expense claims until Ctrl-C. */
public final class Worker {
  public static void main(String[] args) throws InterruptedException {
    try (CamundaClient client = connect()) {
      start(client);
      new CountDownLatch(1).await();
    }
  }

  /** The environment variable CAMUNDA_REST_ADDRESS wins over the address that is given here. */
  private static CamundaClient connect() {
    return CamundaClient.newClientBuilder().restAddress(URI.create("http://localhost:8080")).build();
  }

  static void start(CamundaClient client) {
    client.newWorker().jobType("pay-out").handler(Worker::payOut).open();
  }

  /** An exception fails the job, which is then retried. */
  private static void payOut(JobClient client, ActivatedJob job) {
    System.out.println("Paid " + job.getVariable("amount") + " for " + job.getVariable("purpose"));
    // A job can be delivered twice, and a restore or a rewind can change its keys. So give the bank
    // what identifies the claim, and it pays only once: the instance's first key, or your own number.
    String key = String.valueOf(job.getProcessInstanceKey());
    String receipt = "R-" + job.getCustomHeaders().getOrDefault("io.skep:originalInstanceKey", key);
    client.newCompleteCommand(job).variables(Map.of("receipt", receipt)).send().join();
  }
}
