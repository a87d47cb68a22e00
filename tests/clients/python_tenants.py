"""Identity and two tenants with camunda-orchestration-sdk."""

import os
import pathlib

from camunda_orchestration_sdk import CamundaClient

from scenarios import equal, main, of, refused, scenario

MODELS = pathlib.Path(__file__).parent / "models"
PASSWORD = "clover-honey"
TENANTS = ["north", "south"]


def client(username):
    return CamundaClient(
        configuration={
            "CAMUNDA_REST_ADDRESS": os.environ["CAMUNDA_REST_ADDRESS"],
            "CAMUNDA_AUTH_STRATEGY": "BASIC",
            "CAMUNDA_BASIC_AUTH_USERNAME": username,
            "CAMUNDA_BASIC_AUTH_PASSWORD": PASSWORD,
        }
    )


root, ann = client("root"), client("ann")
instances = {}


def start(user, tenant):
    data = of("ProcessCreationById", processDefinitionId="work", tenantId=tenant, variables={"kind": "pack"})
    return user.create_process_instance(data=data)


def tenants_seen(user):
    found = user.search_process_instances(data=of("ProcessInstanceSearchQuery"))
    return sorted(instance.tenant_id for instance in found.items)


def grants():
    return root.search_authorizations(data=of("AuthorizationSearchQuery", filter={"ownerId": "packer"})).items


@scenario("an administrator creates tenants, a user, a group, a role and an authorization")
def create():
    for tenant in TENANTS:
        equal(root.create_tenant(data=of("TenantCreateRequest", tenantId=tenant, name=tenant)).tenant_id, tenant)
        root.assign_role_to_tenant(tenant, "admin")
    root.create_user(data=of("UserRequest", username="ann", password=PASSWORD))
    root.create_group(data=of("GroupCreateRequest", groupId="shipping", name="Shipping"))
    root.create_role(data=of("RoleCreateRequest", roleId="packer", name="Packer"))
    root.assign_user_to_group("shipping", "ann")
    root.assign_role_to_group("packer", "shipping")
    root.assign_group_to_tenant("north", "shipping")
    grant = of(
        "AuthorizationIdBasedRequest",
        ownerType="ROLE",
        ownerId="packer",
        resourceType="PROCESS_DEFINITION",
        resourceId="work",
        permissionTypes=["CREATE_PROCESS_INSTANCE", "READ_PROCESS_INSTANCE", "UPDATE_PROCESS_INSTANCE"],
    )
    key = root.create_authorization(data=grant).authorization_key
    equal([grant.authorization_key for grant in grants()], [key])
    root.update_user("ann", data=of("UserUpdateRequest", name="Ann"))
    equal(root.get_user("ann").name, "Ann")
    me = ann.get_authentication()
    equal((me.groups, me.roles, [tenant.tenant_id for tenant in me.tenants]), (["shipping"], ["packer"], ["north"]))


@scenario("each tenant has its own versions and instances")
def deploy():
    for tenant in TENANTS:
        (process,) = root.deploy_resources_from_files([MODELS / "work.bpmn"], tenant_id=tenant).processes
        equal((process.tenant_id, process.process_definition_version), (tenant, 1))
        instances[tenant] = start(root, tenant).process_instance_key
    equal((tenants_seen(root), tenants_seen(ann)), (TENANTS, ["north"]))


@scenario("a user is refused outside of her tenant and permissions")
def refusals():
    refused(403, "FORBIDDEN", start, ann, "south")
    refused(404, "NOT_FOUND", ann.get_process_instance, instances["south"])
    refused(403, "FORBIDDEN", ann.delete_role, "packer")


@scenario("workers get the jobs of their tenants")
def work():
    for user, tenant, wanted in [(ann, "north", {"tenantFilter": "ASSIGNED"}), (root, "south", {"tenantIds": TENANTS})]:
        data = of("JobActivationRequest", type="pack", maxJobsToActivate=9, timeout=60_000, **wanted)
        (job,) = user.activate_jobs(data=data).jobs
        equal((job.tenant_id, job.process_instance_key), (tenant, instances[tenant]))
        user.complete_job(job.job_key, data=of("JobCompletionRequest"))


@scenario("a revocation takes effect")
def revoke():
    equal(start(ann, "north").tenant_id, "north")
    root.delete_authorization(grants()[0].authorization_key)
    refused(403, "FORBIDDEN", start, ann, "north")
    equal(tenants_seen(ann), [])


main()
