// Starts orders with both clients of @camunda8/sdk and their default retries, until there is input.
// Prints "order ORDER OUTCOME" for each.
import { Camunda8 } from '@camunda8/sdk'

const camunda = new Camunda8({
    CAMUNDA_OAUTH_DISABLED: true,
    ZEEBE_GRPC_ADDRESS: `grpc://${process.env.ZEEBE_ADDRESS}`,
    ZEEBE_ADDRESS: '',
    CAMUNDA_LOG_LEVEL: 'none',
    ZEEBE_CLIENT_LOG_LEVEL: 'NONE',
})
const [rest, grpc] = [camunda.getCamundaRestClient(), camunda.getZeebeGrpcApiClient()]
const requestTimeout = 3000

const starts = {
    'node-rest': (variables, isAwaited) =>
        isAwaited
            ? rest.createProcessInstanceWithResult({ processDefinitionId: 'pause', variables, requestTimeout })
            : rest.createProcessInstance({ processDefinitionId: 'pause', variables }),
    'node-grpc': (variables, isAwaited) =>
        isAwaited
            ? grpc.createProcessInstanceWithResult({ bpmnProcessId: 'pause', variables, requestTimeout })
            : grpc.createProcessInstance({ bpmnProcessId: 'pause', variables }),
}

function outcomeOf(error) {
    const status = error.statusCode ?? error.response?.statusCode ?? error.code
    if ([503, 8, 14].includes(status)) return 'refused'
    if ([502, 504, 10].includes(status)) return 'unknown'
    throw error
}

let [isOver, orders] = [false, 0]
process.stdin.on('data', () => (isOver = true)).on('end', () => (isOver = true))

async function keepStarting(client, isAwaited) {
    while (!isOver) {
        const order = `${client}-${orders++}`
        const outcome = await starts[client]({ order }, isAwaited).then(() => 'started', outcomeOf)
        console.log(`order ${order} ${outcome}`)
        await new Promise((resume) => setTimeout(resume, 20))
    }
}

const kinds = [false, false, true, true, true, true]
await Promise.all(Object.keys(starts).flatMap((client) => kinds.map((isAwaited) => keepStarting(client, isAwaited))))
process.exit(0)
