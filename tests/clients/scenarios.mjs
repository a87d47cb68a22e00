// Runs the scenarios of a client one after the other and prints a line for each; the process fails if one of them does.
import path from 'node:path'
import { fileURLToPath } from 'node:url'

export const PATIENCE_MS = Number(process.env.PATIENCE_MS ?? 30_000)

const scenarios = []

/** The path of a model beside this file. */
export const model = (name) => path.join(path.dirname(fileURLToPath(import.meta.url)), 'models', name)

export function scenario(name, run) {
    scenarios.push({ name, run })
}

export function equal(found, expected, what = 'found') {
    if (JSON.stringify(found) !== JSON.stringify(expected)) {
        throw new Error(`${what} ${JSON.stringify(found)}, expected ${JSON.stringify(expected)}`)
    }
}

export function holds(condition, otherwise) {
    if (!condition) throw new Error(typeof otherwise === 'string' ? otherwise : JSON.stringify(otherwise))
}

export async function refused(call, status, title) {
    try {
        await call()
    } catch (error) {
        equal([error.status, error.title], [status, title], 'refused with')
        return error
    }
    throw new Error('it was not refused')
}

/** Repeats `ask` until its answer satisfies `isRight`, and returns that answer. */
export async function eventually(ask, isRight) {
    const end = Date.now() + PATIENCE_MS
    for (;;) {
        const answer = await ask()
        if (isRight(answer)) return answer
        if (Date.now() > end) throw new Error(`still ${JSON.stringify(answer)}`)
        await new Promise((resolve) => setTimeout(resolve, 50))
    }
}

/** Runs all scenarios whose names contain the first argument of the program. */
export async function run() {
    const chosen = scenarios.filter(({ name }) => name.includes(process.argv[2] ?? ''))
    let failed = 0
    for (const { name, run } of chosen) {
        try {
            await run()
            console.log(`ok      ${name}`)
        } catch (error) {
            failed += 1
            console.log(`FAILED  ${name}: ${describe(error)}`)
        }
    }
    console.log(`${chosen.length - failed} passed, ${failed} failed`)
    process.exit(failed === 0 && chosen.length > 0 ? 0 : 1)
}

function describe(error) {
    const problem = [error?.status, error?.title, error?.detail].filter(Boolean).join(' ')
    return `${error?.message ?? JSON.stringify(error)} ${problem}`.replaceAll('\n', ' ').trim()
}
