// One decision: its table, what it decided, and what it would decide.

import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { may, rightsVersion } from "../../access/rights.ts";
import { call, callForText, search } from "../../api/client.ts";
import { write } from "../../json.ts";
import { useLoaded } from "../../live.ts";
import { address, refine } from "../../router.ts";
import { JsonField, type Values } from "../../ui/form.tsx";
import { Empty, Failure, Title } from "../../ui/parts.tsx";
import { Time } from "../../ui/time.tsx";
import { DeleteVersion } from "../deletion.tsx";
import { Download } from "../download.tsx";
import type { Definition, Evaluated, Evaluation, Explanation } from "./data.ts";
import { Evaluations } from "./evaluations.tsx";
import { exampleInputs } from "./inputs.ts";
import { Table } from "./table.tsx";

export function Decision({ id, query }: { id: string; query: URLSearchParams }) {
  const evaluatedKey = query.get("evaluated") ?? undefined;
  const versions = useLoaded(
    (signal) =>
      search<Definition>(
        "/decision-definitions",
        { filter: { decisionDefinitionId: id }, sort: [{ field: "version", order: "DESC" }] },
        signal,
      ),
    [id],
  );
  const evaluated = useLoaded(
    async (signal) =>
      evaluatedKey
        ? call<Evaluated & Explanation>("GET", `/decision-instances/${evaluatedKey}`, { signal })
        : undefined,
    [evaluatedKey, rightsVersion()],
    { live: false },
  );
  const [tried, setTried] = useState<Explanation>();
  const all = versions.data?.items ?? [];
  const asked = evaluated.data?.decisionDefinitionKey ?? query.get("version");
  const shown =
    all.find((one) => one.decisionDefinitionKey === asked || String(one.version) === asked) ??
    all[0];
  const key = shown?.decisionDefinitionKey;
  const xml = useLoaded(
    async (signal) => key && callForText(`/decision-definitions/${key}/xml`, signal),
    [key],
    { live: false },
  );
  useEffect(() => setTried(undefined), [key, evaluatedKey]);
  if (versions.error && !versions.data) return <Failure error={versions.error} />;
  if (!versions.data) return <p class="muted">Loading…</p>;
  if (!shown) return <Empty title={`No decision has the ID ${id}.`} />;
  const mayTest = may("DECISION_DEFINITION", "CREATE_DECISION_INSTANCE", id);
  const explanation = evaluated.data ?? tried;
  return (
    <>
      <Title
        name={shown.name || id}
        trail={<a href="/decisions">Decisions</a>}
        actions={
          <>
            <Versions all={all} shown={shown} />
            <Download name={shown.decisionRequirementsId} extension="dmn" text={xml.data} />
            {may("RESOURCE", "DELETE_DRD", shown.decisionRequirementsId) && (
              <DeleteVersion
                resource={shown.decisionRequirementsKey}
                name={`version ${shown.version} of ${shown.name || id}`}
                history="evaluations"
                list="/decisions"
              >
                All other decisions of the same file are deleted with it.
              </DeleteVersion>
            )}
          </>
        }
      >
        {shown.name || id}
      </Title>
      <section class="panel" aria-label="Decision">
        <Failure error={xml.error} />
        {!xml.error && (
          <Table
            xml={xml.data}
            decision={id}
            matched={explanation?.matchedRules.map((rule) => rule.ruleId) ?? []}
          />
        )}
      </section>
      <div class="columns">
        {(evaluatedKey || mayTest) && (
          <section class="panel" aria-labelledby="why">
            <header>
              <h2 id="why">{evaluated.data ? "Inputs and result" : "Test decision"}</h2>
              {evaluated.data && <Time at={evaluated.data.evaluationDate} />}
              {evaluated.data && mayTest && (
                <a href={address(["decisions", id])}>Test with other inputs</a>
              )}
            </header>
            <div class="inside">
              <Failure error={evaluated.error} />
              {evaluated.data?.evaluationFailure && (
                <Failure error={new Error(evaluated.data.evaluationFailure)} />
              )}
              {evaluated.data ? (
                <Explained {...evaluated.data} />
              ) : (
                mayTest &&
                xml.data && <Try key={key} definition={shown} xml={xml.data} tried={setTried} />
              )}
            </div>
          </section>
        )}
        <Evaluations decision={id} query={query} />
      </div>
    </>
  );
}

function Versions({ all, shown }: { all: Definition[]; shown: Definition }) {
  const choose = (event: Event) =>
    refine({ version: (event.currentTarget as HTMLSelectElement).value, evaluated: undefined });
  return (
    <label class="inline">
      <select aria-label="Version" value={shown.decisionDefinitionKey} onChange={choose}>
        {all.map((one) => (
          <option key={one.decisionDefinitionKey} value={one.decisionDefinitionKey}>
            Version {one.version}
          </option>
        ))}
      </select>
    </label>
  );
}

function Explained({ result, evaluatedInputs, matchedRules }: Explanation & { result: string }) {
  return (
    <dl class="facts">
      {evaluatedInputs.map((input) => (
        <>
          <dt key={input.inputId}>{input.inputName || input.inputId}</dt>
          <dd>
            <code>{input.inputValue}</code>
          </dd>
        </>
      ))}
      <dt>Matched rules</dt>
      <dd>{matchedRules.map((rule) => rule.ruleIndex).join(", ") || "none"}</dd>
      <dt>Result</dt>
      <dd>
        <code>{result}</code>
      </dd>
    </dl>
  );
}

/** Evaluates the decision in a dry run, which is not recorded. */
function Try(props: { definition: Definition; xml: string; tried: (why?: Explanation) => void }) {
  const { definition, xml, tried } = props;
  const inputs = useMemo(
    () => write(exampleInputs(xml, definition.decisionDefinitionId), 2),
    [xml],
  );
  const values = useRef<Values>(async () => undefined);
  const [answer, setAnswer] = useState<Evaluation>();
  const [error, setError] = useState<Error>();
  const evaluate = async (event: Event) => {
    event.preventDefault();
    const variables = (await values.current?.())?.variables;
    if (!variables) return;
    setError(undefined);
    try {
      const body = { decisionDefinitionKey: definition.decisionDefinitionKey, variables };
      const evaluation = await call<Evaluation>(
        "POST",
        "/decision-definitions/evaluation?dryRun=true",
        {
          body,
        },
      );
      setAnswer(evaluation);
      const own = evaluation.evaluatedDecisions.find(
        (one) => one.decisionDefinitionId === definition.decisionDefinitionId,
      );
      tried(own);
    } catch (failure) {
      setAnswer(undefined);
      tried(undefined);
      setError(failure as Error);
    }
  };
  const own = answer?.evaluatedDecisions.find(
    (one) => one.decisionDefinitionId === definition.decisionDefinitionId,
  );
  return (
    <form class="work" onSubmit={evaluate}>
      <JsonField
        label="Inputs"
        hint="Variables as JSON. The evaluation is not recorded."
        initial={inputs}
        values={values}
      />
      <p>
        <button type="submit" class="primary">
          Evaluate
        </button>
      </p>
      <Failure
        error={error ?? (answer?.failureMessage ? new Error(answer.failureMessage) : undefined)}
      />
      {own && answer && !answer.failureMessage && <Explained result={answer.output} {...own} />}
    </form>
  );
}
