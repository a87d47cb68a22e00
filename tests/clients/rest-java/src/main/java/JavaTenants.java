import io.camunda.client.CamundaClient;
import io.camunda.client.CredentialsProvider;
import io.camunda.client.api.command.ProblemException;
import io.camunda.client.api.search.enums.OwnerType;
import io.camunda.client.api.search.enums.PermissionType;
import io.camunda.client.api.search.enums.ResourceType;
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Identity and two tenants with camunda-client-java. Argument: the folder of the models. */
public final class JavaTenants {
  private static final String PASSWORD = "clover-honey";
  private static final List<String> TENANTS = List.of("north", "south");

  public static void main(final String[] arguments) {
    try (var root = client("root"); var ann = client("ann")) {
      final long authorization = createIdentity(root);
      for (final String tenant : TENANTS) {
        final var process =
            root.newDeployResourceCommand().addResourceFile(arguments[0] + "/work.bpmn").tenantId(tenant).execute().getProcesses().get(0);
        equal(List.of(process.getTenantId(), process.getVersion()), List.of(tenant, 1));
      }
      final long north = start(ann, "north");
      final long south = start(root, "south");
      equal(tenantsSeen(root), TENANTS);
      equal(tenantsSeen(ann), List.of("north"));

      refused(403, () -> start(ann, "south"));
      refused(404, () -> ann.newCancelInstanceCommand(south).execute());
      refused(403, () -> ann.newCancelInstanceCommand(north).execute());

      equal(work(ann, List.of("north")), List.of("north"));
      equal(work(root, TENANTS), List.of("south"));

      root.newDeleteAuthorizationCommand(authorization).execute();
      refused(403, () -> start(ann, "north"));
      equal(tenantsSeen(ann), List.of());
    }
    System.out.println("1 passed, 0 failed");
  }

  private static CamundaClient client(final String username) {
    return CamundaClient.newClientBuilder()
        .restAddress(URI.create(System.getenv("CAMUNDA_REST_ADDRESS")))
        .grpcAddress(URI.create("http://" + System.getenv("ZEEBE_ADDRESS")))
        .credentialsProvider(CredentialsProvider.newBasicAuthCredentialsProviderBuilder().username(username).password(PASSWORD).build())
        .build();
  }

  /** Returns the key of the authorization that ann gets through her group and its role. */
  private static long createIdentity(final CamundaClient root) {
    for (final String tenant : TENANTS) {
      equal(root.newCreateTenantCommand().tenantId(tenant).name(tenant).execute().getTenantId(), tenant);
      root.newAssignRoleToTenantCommand().roleId("admin").tenantId(tenant).execute();
    }
    root.newCreateUserCommand().username("ann").password(PASSWORD).name("A").email("ann@example.com").execute();
    root.newUpdateUserCommand("ann").name("Ann").email("ann@example.com").execute();
    equal(root.newUserGetRequest("ann").execute().getName(), "Ann");
    root.newCreateGroupCommand().groupId("shipping").name("Shipping").execute();
    root.newCreateRoleCommand().roleId("packer").name("Packer").execute();
    root.newAssignUserToGroupCommand().username("ann").groupId("shipping").execute();
    root.newAssignRoleToGroupCommand().roleId("packer").groupId("shipping").execute();
    root.newAssignGroupToTenantCommand().groupId("shipping").tenantId("north").execute();
    equal(root.newUsersByGroupSearchRequest("shipping").execute().items().get(0).getUsername(), "ann");
    final long key =
        root.newCreateAuthorizationCommand()
            .ownerId("packer")
            .ownerType(OwnerType.ROLE)
            .resourceId("work")
            .resourceType(ResourceType.PROCESS_DEFINITION)
            .permissionTypes(PermissionType.CREATE_PROCESS_INSTANCE, PermissionType.READ_PROCESS_INSTANCE, PermissionType.UPDATE_PROCESS_INSTANCE)
            .execute()
            .getAuthorizationKey();
    equal(root.newAuthorizationSearchRequest().filter(filter -> filter.ownerId("packer")).execute().items().size(), 1);
    return key;
  }

  private static long start(final CamundaClient user, final String tenant) {
    final var command = user.newCreateInstanceCommand().bpmnProcessId("work").latestVersion();
    return command.variables(Map.of("kind", "pack")).tenantId(tenant).execute().getProcessInstanceKey();
  }

  /** Completes all jobs over gRPC, and returns their tenants. */
  private static List<String> work(final CamundaClient user, final List<String> tenants) {
    final var jobs = user.newActivateJobsCommand().useGrpc().jobType("pack").maxJobsToActivate(9).tenantIds(tenants).execute().getJobs();
    jobs.forEach(job -> user.newCompleteCommand(job).useGrpc().execute());
    return jobs.stream().map(job -> job.getTenantId()).toList();
  }

  private static List<String> tenantsSeen(final CamundaClient user) {
    return user.newProcessInstanceSearchRequest().execute().items().stream().map(found -> found.getTenantId()).sorted().toList();
  }

  private static void refused(final int status, final Runnable call) {
    try {
      call.run();
    } catch (final ProblemException problem) {
      equal(problem.code(), status);
      return;
    }
    throw new AssertionError("it was not refused");
  }

  private static void equal(final Object found, final Object expected) {
    if (!Objects.equals(found, expected)) {
      throw new AssertionError("found " + found + ", expected " + expected);
    }
  }
}
