package example;

import io.camunda.client.CamundaClient;
import io.camunda.client.annotation.JobWorker;
import io.camunda.client.annotation.Variable;
import java.util.Map;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** Starts one order, then collects the money for every order, until Ctrl-C. */
@SpringBootApplication
public class PaymentApplication {
  public static void main(String[] args) {
    SpringApplication.run(PaymentApplication.class, args)
        .getBean(CamundaClient.class)
        .newCreateInstanceCommand()
        .bpmnProcessId("order")
        .latestVersion()
        .variables(Map.of("item", "honey"))
        .send()
        .join();
  }

  /** The result completes the job. An exception, such as that of a missing variable, fails it. */
  @JobWorker(type = "payment")
  public Map<String, Object> collectMoney(@Variable(optional = false) String item) {
    System.out.println("Collected the money for " + item);
    return Map.of("paid", true);
  }
}
