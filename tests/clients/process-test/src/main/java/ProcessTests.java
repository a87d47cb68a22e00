import static io.camunda.process.test.api.CamundaAssert.assertThat;
import static io.camunda.process.test.api.assertions.ProcessInstanceSelectors.byProcessId;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.camunda.client.CamundaClient;
import io.camunda.client.api.response.ProcessInstanceEvent;
import io.camunda.process.test.api.CamundaAssert;
import io.camunda.process.test.api.CamundaProcessTest;
import io.camunda.process.test.api.CamundaProcessTestContext;
import io.camunda.zeebe.model.bpmn.Bpmn;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Test;

/** Tests that reuse process ids, message ids and job types, so that they depend on the purge. */
@CamundaProcessTest
class ProcessTests {
  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final BlockingQueue<Long> STREAMED = new LinkedBlockingQueue<>();
  private static AutoCloseable stream;

  private CamundaClient client;
  private CamundaProcessTestContext context;

  @BeforeAll
  static void allowForABusyMachine() {
    CamundaAssert.setAssertionTimeout(TIMEOUT);
  }

  @AfterAll
  static void closeStream() throws Exception {
    if (stream != null) {
      stream.close();
    }
  }

  private ProcessInstanceEvent start(String process, Map<String, Object> variables) {
    client.newDeployResourceCommand().addResourceFromClasspath(process + ".bpmn").send().join();
    return client.newCreateInstanceCommand().bpmnProcessId(process).latestVersion()
        .variables(variables).send().join();
  }

  @Test
  void mockedWorkerCompletesTheJob() {
    context.mockJobWorker("pack").thenComplete(Map.of("packed", true));
    start("work", Map.of("kind", "pack"));
    assertThat(byProcessId("work")).hasCompletedElements("done").hasVariable("packed", true);
  }

  @Test
  void errorTakesTheBoundaryEvent() {
    start("work", Map.of("kind", "pack"));
    context.throwBpmnErrorFromJob("pack", "declined");
    assertThat(byProcessId("work")).hasCompletedElements("given-up");
  }

  @Test
  void missingVariableRaisesAnIncident() {
    start("work", Map.of());
    assertThat(byProcessId("work")).hasActiveIncidents();
  }

  @RepeatedTest(2)
  void messageIdCanBeUsedAgain(RepetitionInfo repetition) {
    int round = repetition.getCurrentRepetition();
    client.newPublishMessageCommand().messageName("paid").correlationKey("7").messageId("once")
        .variable("round", round).timeToLive(Duration.ofHours(1)).send().join();
    start("payment", Map.of("order", "7"));
    assertThat(byProcessId("payment")).isCompleted().hasVariable("round", round);
  }

  @Test
  void decisionIsMocked() {
    context.mockDmnDecision("discount", 42);
    assertThat(start("price", Map.of())).isCompleted().hasVariable("discount", 42);
  }

  @Test
  void clockFiresATimerBeforeAUserTask() {
    var model = Bpmn.createExecutableProcess("work").startEvent()
        .intermediateCatchEvent("wait").timerWithDuration("P2D")
        .userTask("review").name("review").zeebeUserTask().done();
    client.newDeployResourceCommand().addProcessModel(model, "work.bpmn").send().join();
    var instance = client.newCreateInstanceCommand().bpmnProcessId("work").version(1).send().join();
    assertThat(instance).hasActiveElements("wait");
    context.increaseTime(Duration.ofDays(2));
    context.completeUserTask("review");
    assertThat(instance).isCompleted();
  }

  @RepeatedTest(2)
  void jobStreamStaysOpenAcrossAPurge() throws InterruptedException {
    if (stream == null) {
      var own = CamundaClient.newClientBuilder()
          .grpcAddress(context.getCamundaGrpcAddress())
          .restAddress(context.getCamundaRestAddress()).build();
      var call = own.newStreamJobsCommand().jobType("streamed")
          .consumer(job -> STREAMED.add(job.getProcessInstanceKey())).send();
      stream = () -> {
        call.cancel(true);
        own.close();
      };
    }
    long key = start("work", Map.of("kind", "streamed")).getProcessInstanceKey();
    assertEquals(key, STREAMED.poll(TIMEOUT.toSeconds(), TimeUnit.SECONDS));
    assertThat(byProcessId("work")).hasActiveElements("old-work");
  }
}
