// A first day with @camunda8/orchestration-cluster-api; CAMUNDA_REST_ADDRESS names the server.
import createCamundaClient from '@camunda8/orchestration-cluster-api'

import { between } from './between.mjs'
import { PATIENCE_MS, equal, eventually, holds, model, refused, run, scenario } from './scenarios.mjs'

// Every answer is compared with the types that the client promises.
const camunda = createCamundaClient({ config: { CAMUNDA_SDK_VALIDATION: 'req:none,res:strict' } })

// A key that the first partition has not given.
const UNKNOWN = '2251799899999999'
const SOON = { consistency: { waitUpToMs: PATIENCE_MS } }
const NOW = { consistency: { waitUpToMs: 0 } }
const until = (predicate) => ({ consistency: { waitUpToMs: PATIENCE_MS, pollIntervalMs: 50, predicate } })

const start = (processDefinitionId, variables = {}) => camunda.createProcessInstance({ processDefinitionId, variables })
const ended = (processInstanceKey, state) =>
    camunda.getProcessInstance({ processInstanceKey }, until((instance) => instance.state === state))

async function activate(type, more = {}) {
    const { jobs } = await camunda.activateJobs({
        type,
        maxJobsToActivate: 1,
        timeout: 60_000,
        requestTimeout: 10_000,
        worker: 'first-day',
        ...more,
    })
    return jobs
}

/** Starts an instance whose job fails without retries, and returns it with its incident. */
async function stuck(kind) {
    const instance = await start('work', { kind })
    const [job] = await activate(kind)
    await camunda.failJob({ jobKey: job.jobKey, retries: 0, errorMessage: `${kind} is out of order` })
    const { processInstanceKey } = instance
    const { items } = await camunda.searchIncidents({ filter: { processInstanceKey } }, SOON)
    return { processInstanceKey, job, incident: items[0] }
}

let deployment
const definitions = (id) =>
    camunda.searchProcessDefinitions(
        { filter: { processDefinitionId: id }, sort: [{ field: 'version', order: 'ASC' }] },
        SOON,
    )

scenario('topology names every partition with one healthy leader', async () => {
    const topology = await camunda.getTopology()
    const partitions = topology.brokers.flatMap((broker) => broker.partitions)
    equal(partitions.length, topology.partitionsCount * topology.replicationFactor)
    equal(partitions.filter(({ role, health }) => role === 'leader' && health === 'healthy').length, topology.partitionsCount)
})

scenario('status answers while the cluster works', () => camunda.getStatus())

scenario('license and authentication answer', async () => {
    equal((await camunda.getLicense()).validLicense, false)
    holds((await camunda.getAuthentication()).tenants.length === 1, 'one tenant')
})

scenario('files are deployed together', async () => {
    const files = ['work.bpmn', 'approval.bpmn', 'payment.bpmn', 'alarm.bpmn', 'price.bpmn', 'discount.dmn']
    deployment = await camunda.deployResourcesFromFiles(files.map(model))
    equal(deployment.processes.map((process) => process.processDefinitionId).sort(), [
        'alarm',
        'approval',
        'payment',
        'price',
        'work',
    ])
    equal(deployment.decisions.map((decision) => decision.decisionDefinitionId), ['discount'])
    holds(/^\d+$/.test(deployment.deploymentKey), deployment)
})

scenario('the same file again is the same version', async () => {
    const again = await camunda.deployResourcesFromFiles([model('work.bpmn')])
    const first = deployment.processes.find((process) => process.processDefinitionId === 'work')
    equal(again.processes[0].processDefinitionKey, first.processDefinitionKey)
})

scenario('a changed file is the next version', async () => {
    const next = await camunda.deployResourcesFromFiles([model('work-2.bpmn')])
    equal(next.processes[0].processDefinitionVersion, 2)
})

scenario('a broken file is refused', async () => {
    const file = new File(['<not-a-process/>'], 'broken.bpmn')
    await refused(() => camunda.createDeployment({ resources: [file] }), 400, 'INVALID_ARGUMENT')
})

scenario('an instance starts by id, by version and by key', async () => {
    const latest = await start('work', { kind: 'unused' })
    equal([latest.processDefinitionVersion, latest.variables], [2, {}])
    const first = await camunda.createProcessInstance({ processDefinitionId: 'work', processDefinitionVersion: 1 })
    equal(first.processDefinitionVersion, 1)
    const { processDefinitionKey } = first
    equal((await camunda.createProcessInstance({ processDefinitionKey })).processDefinitionKey, processDefinitionKey)
})

scenario('an unknown process is not found', () => refused(() => start('nowhere'), 404, 'NOT_FOUND'))

scenario('a result is awaited', async () => {
    const result = await camunda.createProcessInstance({
        processDefinitionId: 'price',
        variables: { amount: 120 },
        awaitCompletion: true,
    })
    equal(result.variables, { amount: 120, discount: 10 })
})

scenario('a worker completes jobs, with their variables and headers', async () => {
    const seen = []
    const worker = camunda.createJobWorker({
        jobType: 'by-worker',
        maxParallelJobs: 5,
        jobTimeoutMs: 60_000,
        jobHandler: (job) => {
            seen.push([job.variables.order, job.customHeaders.colour])
            return job.complete({ paid: true })
        },
    })
    const instances = await Promise.all([1, 2, 3].map((order) => start('work', { kind: 'by-worker', order })))
    for (const { processInstanceKey } of instances) await ended(processInstanceKey, 'COMPLETED')
    await worker.stopGracefully({ waitUpToMs: PATIENCE_MS })
    equal(seen.sort(), [[1, 'yellow'], [2, 'yellow'], [3, 'yellow']])
})

scenario('a request for jobs waits until there is one', async () => {
    const waiting = activate('later', { requestTimeout: PATIENCE_MS })
    const { processInstanceKey } = await start('work', { kind: 'later' })
    equal((await waiting).map((job) => job.processInstanceKey), [processInstanceKey])
})

scenario('a worker has one open request for jobs and never spins', async () => {
    let [open, most, all] = [0, 0, 0]
    const count = (request, response) => {
        if (!request.url.endsWith('/jobs/activation')) return
        open += 1
        all += 1
        most = Math.max(most, open)
        response.on('close', () => (open -= 1))
    }
    await between(count, async (address) => {
        const client = createCamundaClient({ config: { CAMUNDA_REST_ADDRESS: address } })
        const worker = client.createJobWorker({
            jobType: 'seldom',
            maxParallelJobs: 5,
            jobTimeoutMs: 60_000,
            jobHandler: (job) => job.complete(),
        })
        await eventually(() => all, (requests) => requests > 0)
        await ended((await start('work', { kind: 'seldom' })).processInstanceKey, 'COMPLETED')
        await worker.stopGracefully({ waitUpToMs: 0 })
    })
    holds(most === 1 && all <= 3, `${all} requests, ${most} at once`)
})

scenario('a request that backpressure has refused is repeated', async () => {
    let requests = 0
    const refuseFirst = (request, response) => {
        requests += 1
        if (requests > 1) return
        const problem = { type: 'about:blank', title: 'RESOURCE_EXHAUSTED', status: 503, detail: 'busy', instance: request.url }
        response.writeHead(503, { 'content-type': 'application/problem+json' }).end(JSON.stringify(problem))
    }
    await between(refuseFirst, async (address) => {
        const client = createCamundaClient({ config: { CAMUNDA_REST_ADDRESS: address } })
        await client.createProcessInstance({ processDefinitionId: 'work', variables: { kind: 'unused' } })
    })
    equal(requests, 2)
})

scenario('without jobs the answer is empty', async () => equal(await activate('nobody', { requestTimeout: 200 }), []))

scenario('a job that failed comes back after its back-off', async () => {
    await start('work', { kind: 'flaky' })
    const [job] = await activate('flaky')
    await camunda.failJob({ jobKey: job.jobKey, retries: 2, retryBackOff: 100, errorMessage: 'no connection' })
    const [again] = await activate('flaky')
    equal([again.jobKey, again.retries], [job.jobKey, 2])
    const { items } = await camunda.searchJobs({ filter: { jobKey: job.jobKey } }, SOON)
    equal([items[0].hasFailedWithRetriesLeft, items[0].errorMessage], [true, 'no connection'])
})

scenario('an error of a job is caught by its boundary event', async () => {
    const { processInstanceKey } = await start('work', { kind: 'declining' })
    const [job] = await activate('declining')
    await camunda.throwJobError({ jobKey: job.jobKey, errorCode: 'declined', errorMessage: 'no cover' })
    await ended(processInstanceKey, 'COMPLETED')
    const filter = { processInstanceKey, elementId: 'given-up' }
    equal((await camunda.searchElementInstances({ filter }, SOON)).items[0].state, 'COMPLETED')
})

scenario('the timeout and the retries of a job are updated', async () => {
    await start('work', { kind: 'slow' })
    const [job] = await activate('slow')
    await camunda.updateJob({ jobKey: job.jobKey, changeset: { timeout: 600_000, retries: 7 } })
    const found = await camunda.searchJobs({ filter: { jobKey: job.jobKey } }, until(({ items }) => items[0]?.retries === 7))
    holds(Date.parse(found.items[0].deadline) > job.deadline, found.items[0])
})

scenario('a job can be completed once', async () => {
    await start('work', { kind: 'once' })
    const [{ jobKey }] = await activate('once')
    await camunda.completeJob({ jobKey, variables: { done: true } })
    await refused(() => camunda.completeJob({ jobKey }), 404, 'NOT_FOUND')
})

scenario('an incident is found, its job gets retries, and it is resolved', async () => {
    const { processInstanceKey, job, incident } = await stuck('machine')
    equal([incident.errorType, incident.state, incident.jobKey], ['JOB_NO_RETRIES', 'ACTIVE', job.jobKey])
    equal(incident.errorMessage, 'machine is out of order')
    equal((await camunda.getProcessInstance({ processInstanceKey }, NOW)).hasIncident, true)
    await camunda.updateJob({ jobKey: job.jobKey, changeset: { retries: 1 } })
    const { incidentKey } = incident
    await camunda.resolveIncident({ incidentKey })
    await camunda.getIncident({ incidentKey }, until((found) => found.state === 'RESOLVED'))
    const [again] = await activate('machine')
    await camunda.completeJob({ jobKey: again.jobKey })
    equal((await ended(processInstanceKey, 'COMPLETED')).hasIncident, false)
})

scenario('an instance is cancelled, once', async () => {
    const { processInstanceKey } = await start('work', { kind: 'unused' })
    await camunda.cancelProcessInstance({ processInstanceKey })
    holds((await ended(processInstanceKey, 'TERMINATED')).endDate, 'it has an end')
    await refused(() => camunda.cancelProcessInstance({ processInstanceKey }), 404, 'NOT_FOUND')
})

scenario('variables are set and found as JSON', async () => {
    const { processInstanceKey } = await start('work', { kind: 'unused', name: 'honey' })
    const variables = { name: 'wax', amount: 1.5, tags: ['a'] }
    await camunda.createElementInstanceVariables({ elementInstanceKey: processInstanceKey, variables })
    const { items } = await camunda.searchVariables(
        { filter: { processInstanceKey }, sort: [{ field: 'name', order: 'ASC' }] },
        until(({ items }) => items.length === 4),
    )
    equal(
        items.map(({ name, value }) => [name, value]),
        [['amount', '1.5'], ['kind', '"unused"'], ['name', '"wax"'], ['tags', '["a"]']],
    )
    equal((await camunda.getVariable({ variableKey: items[2].variableKey }, SOON)).value, '"wax"')
})

scenario('a message is published and continues its instance', async () => {
    const { processInstanceKey } = await start('payment', { order: 'published' })
    await camunda.publishMessage({ name: 'paid', correlationKey: 'published', timeToLive: 60_000, variables: { cents: 5 } })
    await ended(processInstanceKey, 'COMPLETED')
})

scenario('a message is correlated with its instance', async () => {
    const { processInstanceKey } = await start('payment', { order: 'correlated' })
    const filter = { processInstanceKey, messageSubscriptionState: 'CREATED' }
    equal((await camunda.searchMessageSubscriptions({ filter }, SOON)).items[0].correlationKey, 'correlated')
    const answer = await camunda.correlateMessage({ name: 'paid', correlationKey: 'correlated' })
    equal(answer.processInstanceKey, processInstanceKey)
    await refused(() => camunda.correlateMessage({ name: 'paid', correlationKey: 'nobody' }), 404, 'NOT_FOUND')
})

scenario('a signal starts an instance', async () => {
    holds((await camunda.broadcastSignal({ signalName: 'alarm', variables: { floor: 3 } })).signalKey, 'it has a key')
    const variables = [{ name: 'floor', value: '3' }]
    await camunda.searchProcessInstances({ filter: { processDefinitionId: 'alarm', variables } }, SOON)
})

scenario('a user task is found, assigned, returned and completed', async () => {
    const { processInstanceKey } = await start('approval', { amount: 7 })
    const filter = { processInstanceKey, state: 'CREATED', candidateGroup: 'accounting', assignee: { $exists: false } }
    const [task] = (await camunda.searchUserTasks({ filter }, SOON)).items
    equal([task.name, task.elementId, task.assignee], ['Approve', 'approve', null])
    const { userTaskKey } = task
    await camunda.assignUserTask({ userTaskKey, assignee: 'bee' })
    await camunda.getUserTask({ userTaskKey }, until((found) => found.assignee === 'bee'))
    await refused(() => camunda.assignUserTask({ userTaskKey, assignee: 'wasp', allowOverride: false }), 409, 'INVALID_STATE')
    await camunda.unassignUserTask({ userTaskKey })
    await camunda.updateUserTask({ userTaskKey, changeset: { priority: 80, candidateUsers: ['bee'] } })
    await camunda.getUserTask({ userTaskKey }, until((found) => found.priority === 80 && found.assignee === null))
    equal((await camunda.searchUserTaskVariables({ userTaskKey }, SOON)).items.map(({ name }) => name), ['amount'])
    await camunda.completeUserTask({ userTaskKey, variables: { approved: true } })
    await ended(processInstanceKey, 'COMPLETED')
    equal((await camunda.getUserTask({ userTaskKey }, SOON)).state, 'COMPLETED')
})

scenario('instances are filtered, sorted and paged', async () => {
    for (const place of [1, 2, 3, 4, 5]) await start('work', { kind: 'unused', list: 'long', place })
    const filter = { processDefinitionId: { $like: 'wor?' }, state: 'ACTIVE', variables: [{ name: 'list', value: '"long"' }] }
    const sort = [{ field: 'startDate', order: 'DESC' }]
    const all = await camunda.searchProcessInstances({ filter, sort }, until(({ items }) => items.length === 5))
    equal(all.page.totalItems, 5)
    const dates = all.items.map(({ startDate }) => startDate)
    equal(dates, [...dates].sort().reverse())
    const keys = []
    for (let after; ; ) {
        const { items, page } = await camunda.searchProcessInstances({ filter, sort, page: { limit: 2, after } }, NOW)
        if (items.length === 0) break
        keys.push(...items.map(({ processInstanceKey }) => processInstanceKey))
        after = page.endCursor
    }
    equal(keys, all.items.map(({ processInstanceKey }) => processInstanceKey))
    const skipped = await camunda.searchProcessInstances({ filter, sort, page: { from: 4, limit: 10 } }, NOW)
    equal(skipped.items.map(({ processInstanceKey }) => processInstanceKey), keys.slice(4))
})

scenario('an unknown field in a filter is refused', () =>
    refused(() => camunda.searchProcessInstances({ filter: { colour: 'red' } }, NOW), 400, 'Bad Request'))

scenario('the elements of an instance tell its way', async () => {
    const { processInstanceKey } = await start('price', { amount: 5 })
    await ended(processInstanceKey, 'COMPLETED')
    const { items } = await camunda.searchElementInstances({ filter: { processInstanceKey } }, SOON)
    equal(
        items.filter(({ type }) => type !== 'PROCESS').map(({ elementId, type, state }) => [elementId, type, state]),
        [
            ['begin', 'START_EVENT', 'COMPLETED'],
            ['find-discount', 'BUSINESS_RULE_TASK', 'COMPLETED'],
            ['done', 'END_EVENT', 'COMPLETED'],
        ],
    )
    const flows = await camunda.getProcessInstanceSequenceFlows({ processInstanceKey }, SOON)
    equal(flows.items.map(({ elementId }) => elementId).sort(), ['to-discount', 'to-done'])
    const counts = await camunda.getProcessInstanceStatistics({ processInstanceKey }, SOON)
    equal(counts.items.find(({ elementId }) => elementId === 'done').completed, 1)
})

scenario('definitions are found with their XML', async () => {
    const { items } = await definitions('work')
    equal(items.map(({ version, name }) => [version, name]), [[1, 'Work'], [2, 'Work']])
    const latest = await camunda.searchProcessDefinitions({ filter: { processDefinitionId: 'work', isLatestVersion: true } }, SOON)
    equal(latest.items.map(({ version }) => version), [2])
    const { processDefinitionKey } = items[1]
    holds((await camunda.getProcessDefinitionXml({ processDefinitionKey }, SOON)).includes('id="new-work"'), 'the XML')
})

scenario('a decision is evaluated and its evaluation is found', async () => {
    const answer = await camunda.evaluateDecision({ decisionDefinitionId: 'discount', variables: { amount: 150 } })
    equal([answer.output, answer.evaluatedDecisions[0].matchedRules[0].ruleIndex], ['10', 1])
    const { decisionEvaluationKey } = answer
    const { items } = await camunda.searchDecisionInstances({ filter: { decisionEvaluationKey } }, SOON)
    equal([items[0].state, items[0].result], ['EVALUATED', '10'])
    const { decisionEvaluationInstanceKey } = items[0]
    const whole = await camunda.getDecisionInstance({ decisionEvaluationInstanceKey }, SOON)
    equal([whole.evaluatedInputs[0].inputValue, whole.matchedRules.length], ['150', 1])
    const found = await camunda.searchDecisionDefinitions({ filter: { decisionDefinitionId: 'discount' } }, SOON)
    const { decisionDefinitionKey } = found.items[0]
    holds((await camunda.getDecisionDefinitionXml({ decisionDefinitionKey }, SOON)).includes('discount-table'), 'the XML')
})

scenario('an instance is modified', async () => {
    const { processInstanceKey } = await start('work', { kind: 'unused' })
    const filter = { processInstanceKey, elementId: 'new-work' }
    const [{ elementInstanceKey }] = (await camunda.searchElementInstances({ filter }, SOON)).items
    await camunda.modifyProcessInstance({
        processInstanceKey,
        activateInstructions: [{ elementId: 'done' }],
        terminateInstructions: [{ elementInstanceKey }],
    })
    await ended(processInstanceKey, 'COMPLETED')
})

scenario('an instance is migrated to another version', async () => {
    const { items } = await definitions('work')
    const { processInstanceKey } = await camunda.createProcessInstance({
        processDefinitionKey: items[0].processDefinitionKey,
        variables: { kind: 'moving' },
    })
    await camunda.migrateProcessInstance({
        processInstanceKey,
        targetProcessDefinitionKey: items[1].processDefinitionKey,
        mappingInstructions: [
            { sourceElementId: 'old-work', targetElementId: 'new-work' },
            { sourceElementId: 'declined', targetElementId: 'declined' },
        ],
    })
    const moved = (instance) => instance.processDefinitionVersion === 2
    await camunda.getProcessInstance({ processInstanceKey }, until(moved))
    const [job] = await activate('moving')
    equal(job.elementId, 'new-work')
    await camunda.completeJob({ jobKey: job.jobKey })
})

scenario('an expression is evaluated', async () => {
    equal((await camunda.evaluateExpression({ expression: '=1 + 2' })).result, 3)
})

scenario('instances are cancelled by a filter', async () => {
    const variables = [{ name: 'list', value: '"doomed"' }]
    const keys = []
    for (const _ of [1, 2, 3]) keys.push((await start('work', { kind: 'unused', list: 'doomed' })).processInstanceKey)
    await camunda.searchProcessInstances({ filter: { variables } }, until(({ items }) => items.length === 3))
    const { batchOperationKey } = await camunda.cancelProcessInstancesBatchOperation({ filter: { variables } })
    const done = await camunda.getBatchOperation({ batchOperationKey }, until(({ state }) => state === 'COMPLETED'))
    equal([done.operationsTotalCount, done.operationsCompletedCount], [3, 3])
    for (const key of keys) await ended(key, 'TERMINATED')
})

scenario('errors name what is wrong', async () => {
    await refused(() => camunda.getProcessInstance({ processInstanceKey: UNKNOWN }, NOW), 404, 'NOT_FOUND')
    await refused(() => camunda.resolveIncident({ incidentKey: UNKNOWN }), 404, 'NOT_FOUND')
    const error = await refused(() => activate('', { timeout: 0 }), 400, 'INVALID_ARGUMENT')
    holds(error.detail.includes('type') && error.detail.includes('timeout'), error)
})

scenario('a definition is deleted', async () => {
    const [{ processDefinitionKey }] = (await definitions('alarm')).items
    equal((await camunda.deleteResource({ resourceKey: processDefinitionKey })).resourceKey, processDefinitionKey)
    await eventually(
        () => camunda.createProcessInstance({ processDefinitionKey }).catch((error) => error),
        (answer) => answer.status === 404,
    )
})

await run()
