// Identity and two tenants with @camunda8/orchestration-cluster-api.
import createCamundaClient from '@camunda8/orchestration-cluster-api'

import { equal, model, refused, run, scenario } from './scenarios.mjs'

const PASSWORD = 'clover-honey'
const TENANTS = ['north', 'south']
const NOW = { consistency: { waitUpToMs: 0 } }

const [root, ann] = ['root', 'ann'].map((username) =>
    createCamundaClient({
        config: {
            CAMUNDA_SDK_VALIDATION: 'req:none,res:strict',
            CAMUNDA_AUTH_STRATEGY: 'BASIC',
            CAMUNDA_BASIC_AUTH_USERNAME: username,
            CAMUNDA_BASIC_AUTH_PASSWORD: PASSWORD,
        },
    }),
)
const [username, groupId, roleId, mappingRuleId] = ['ann', 'shipping', 'packer', 'staff']
const instances = {}
let authorizationKey

const start = (user, tenantId) => user.createProcessInstance({ processDefinitionId: 'work', tenantId, variables: { kind: 'pack' } })
const fields = async (search, field) => (await search).items.map((item) => item[field]).sort()
const tenantsSeen = (user) => fields(user.searchProcessInstances({}, NOW), 'tenantId')

scenario('an administrator creates each kind of identity object', async () => {
    for (const tenantId of TENANTS) {
        equal((await root.createTenant({ tenantId, name: tenantId })).tenantId, tenantId)
        await root.assignRoleToTenant({ tenantId, roleId: 'admin' })
    }
    await root.createUser({ username, password: PASSWORD })
    await root.createGroup({ groupId, name: 'Shipping' })
    await root.createRole({ roleId, name: 'Packer' })
    await root.createMappingRule({ mappingRuleId, name: 'Staff', claimName: 'unit', claimValue: 'staff' })
    await root.assignUserToGroup({ groupId, username })
    await root.assignMappingRuleToGroup({ groupId, mappingRuleId })
    await root.assignRoleToGroup({ roleId, groupId })
    await root.assignRoleToClient({ roleId, clientId: 'robot' })
    await root.assignGroupToTenant({ tenantId: 'north', groupId })
    const created = await root.createAuthorization({
        ownerType: 'ROLE',
        ownerId: roleId,
        resourceType: 'PROCESS_DEFINITION',
        resourceId: 'work',
        permissionTypes: ['CREATE_PROCESS_INSTANCE', 'READ_PROCESS_INSTANCE', 'UPDATE_PROCESS_INSTANCE'],
    })
    authorizationKey = created.authorizationKey
    const me = await ann.getAuthentication()
    equal([me.groups, me.roles, me.tenants.map((tenant) => tenant.tenantId)], [[groupId], [roleId], ['north']])
})

scenario('they are changed and found', async () => {
    await root.updateUser({ username, name: 'Ann' })
    equal((await root.getUser({ username }, NOW)).name, 'Ann')
    equal(await fields(root.searchUsers({}, NOW), 'username'), ['ann', 'root'])
    equal(await fields(root.searchTenants({}, NOW), 'tenantId'), ['<default>', ...TENANTS])
    equal(await fields(root.searchUsersForGroup({ groupId }, NOW), 'username'), [username])
    equal(await fields(root.searchRolesForGroup({ groupId }, NOW), 'roleId'), [roleId])
    equal(await fields(root.searchMappingRulesForGroup({ groupId }, NOW), 'claimName'), ['unit'])
    equal(await fields(root.searchClientsForRole({ roleId }, NOW), 'clientId'), ['robot'])
    equal(await fields(root.searchAuthorizations({ filter: { ownerId: roleId } }, NOW), 'authorizationKey'), [authorizationKey])
    const audited = root.searchAuditLogs({ filter: { entityType: 'GROUP' } }, NOW)
    equal(await fields(audited, 'operationType'), ['ASSIGN', 'ASSIGN', 'CREATE'])
})

scenario('each tenant has its own versions and instances', async () => {
    for (const tenantId of TENANTS) {
        const [process] = (await root.deployResourcesFromFiles([model('work.bpmn')], { tenantId })).processes
        equal([process.tenantId, process.processDefinitionVersion], [tenantId, 1])
        instances[tenantId] = (await start(root, tenantId)).processInstanceKey
    }
    equal([await tenantsSeen(root), await tenantsSeen(ann)], [TENANTS, ['north']])
})

scenario('a user is refused outside of her tenant and permissions', async () => {
    await refused(() => start(ann, 'south'), 403, 'FORBIDDEN')
    await refused(() => ann.cancelProcessInstance({ processInstanceKey: instances.south }), 404, 'NOT_FOUND')
    await refused(() => ann.cancelProcessInstance({ processInstanceKey: instances.north }), 403, 'FORBIDDEN')
})

scenario('workers get the jobs of their tenants', async () => {
    for (const [user, tenantId, wanted] of [
        [ann, 'north', { tenantFilter: 'ASSIGNED' }],
        [root, 'south', { tenantIds: TENANTS }],
    ]) {
        const { jobs } = await user.activateJobs({ type: 'pack', maxJobsToActivate: 9, timeout: 60_000, ...wanted })
        equal(jobs.map((job) => [job.tenantId, job.processInstanceKey]), [[tenantId, instances[tenantId]]])
        await user.completeJob({ jobKey: jobs[0].jobKey })
    }
})

scenario('a revocation takes effect', async () => {
    equal((await start(ann, 'north')).tenantId, 'north')
    await root.deleteAuthorization({ authorizationKey })
    await refused(() => start(ann, 'north'), 403, 'FORBIDDEN')
    equal(await tenantsSeen(ann), [])
})

await run()
