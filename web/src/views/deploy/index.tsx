// Deploys files, shows what was refused where it is, and starts what was deployed.

import { useEffect, useMemo, useState } from "preact/hooks";
import { mayOnInstances } from "../../access/rights.ts";
import { selectedTenant } from "../../access/tenant.ts";
import { call, Problem as Refused } from "../../api/client.ts";
import type { View } from "../../app.tsx";
import type { Mark, ModelElement } from "../../diagram.ts";
import { address } from "../../router.ts";
import { Diagram } from "../../ui/diagram.tsx";
import { counted, Failure, Title } from "../../ui/parts.tsx";
import { Shape, State } from "../../ui/state.tsx";
import { type Chosen, choose, chosenFiles, onChosen, setChosen } from "./files.ts";
import { type Problem, problemsIn } from "./problems.ts";
import { Start } from "./start.tsx";

interface Deployment {
  deployments: {
    processDefinition: {
      processDefinitionId: string;
      processDefinitionVersion: number;
      processDefinitionKey: string;
    } | null;
    decisionDefinition: { decisionDefinitionId: string; name: string; version: number } | null;
    form: { formId: string; version: number } | null;
  }[];
}

const Deploy: View = () => {
  const [files, setFiles] = useState(chosenFiles);
  const [problems, setProblems] = useState<Problem[]>([]);
  const [error, setError] = useState<Error>();
  const [deployed, setDeployed] = useState<Deployment>();
  const [isBusy, setBusy] = useState(false);
  useEffect(
    () =>
      onChosen(() => {
        setFiles(chosenFiles());
        setProblems([]);
        setError(undefined);
        if (chosenFiles().length > 0) setDeployed(undefined);
      }),
    [],
  );
  const deploy = async () => {
    setBusy(true);
    setError(undefined);
    setProblems([]);
    const body = new FormData();
    for (const { name, bytes } of files) body.append("resources", new Blob([bytes]), name);
    try {
      const answer = await call<Deployment>("POST", "/deployments", { body });
      setChosen([]);
      setDeployed(answer);
    } catch (failure) {
      const found =
        failure instanceof Refused && failure.status === 400
          ? problemsIn(
              failure.message,
              files.map((file) => file.name),
            )
          : [];
      setProblems(found);
      if (found.length === 0) setError(failure as Error);
    }
    setBusy(false);
  };
  const tenant = selectedTenant();
  const action = files.length > 0 && (
    <button type="button" class="primary" disabled={isBusy} onClick={deploy}>
      {isBusy
        ? "Deploying…"
        : `Deploy ${counted(files.length, "file")}${tenant ? ` to ${tenant}` : ""}`}
    </button>
  );
  return (
    <>
      <Title actions={action}>Deploy</Title>
      <Failure error={error} />
      {problems.length > 0 && (
        <p class="problem" role="alert">
          Nothing was deployed: there {problems.length === 1 ? "is" : "are"}{" "}
          {counted(problems.length, "problem")}.
        </p>
      )}
      <Others problems={problems.filter((problem) => problem.file === undefined)} />
      {files.map((file) => (
        <Resource
          key={file.name}
          file={file}
          problems={problems.filter((problem) => problem.file === file.name)}
        />
      ))}
      {deployed && <Done deployment={deployed} />}
      <Choose isFirst={files.length === 0 && !deployed} />
    </>
  );
};

function Choose({ isFirst }: { isFirst: boolean }) {
  return (
    <label class="drop">
      <strong>{isFirst ? "Drop files here" : "Drop more files here"}</strong>
      <span class="muted">or choose BPMN, DMN and form files</span>
      <input
        type="file"
        multiple
        accept=".bpmn,.dmn,.form"
        onChange={(event) => {
          choose(event.currentTarget.files ?? []);
          event.currentTarget.value = "";
        }}
      />
    </label>
  );
}

function Others({ problems }: { problems: Problem[] }) {
  if (problems.length === 0) return null;
  return (
    <ul class="problems panel">
      {problems.map((problem) => (
        <li key={problem.message}>{problem.message}</li>
      ))}
    </ul>
  );
}

/** A file that is to be deployed, with its problems on the diagram and in words. */
function Resource({ file, problems }: { file: Chosen; problems: Problem[] }) {
  const [selected, setSelected] = useState<string>();
  const [model, setModel] = useState<ModelElement[]>([]);
  const marks = useMemo(() => marksOf(problems), [problems.length, file.text]);
  const isProcess = file.name.toLowerCase().endsWith(".bpmn");
  const nameOf = (id: string) => model.find((element) => element.id === id)?.name ?? id;
  return (
    <section class="panel" aria-label={file.name}>
      <header>
        <h2>{file.name}</h2>
        {problems.length > 0 && <State kind="stuck">{counted(problems.length, "problem")}</State>}
        <button
          type="button"
          class="plain"
          onClick={() => setChosen(chosenFiles().filter((one) => one.name !== file.name))}
        >
          Remove
        </button>
      </header>
      {problems.length > 0 && (
        <ul class="problems">
          {problems.map((problem, index) => (
            <li key={index} data-selected={problem.element === selected || undefined}>
              <Shape kind="stuck" />
              {problem.element && (
                <button type="button" class="plain" onClick={() => setSelected(problem.element)}>
                  {nameOf(problem.element)}
                </button>
              )}
              <span>{problem.message}</span>
            </li>
          ))}
        </ul>
      )}
      {isProcess && (
        <Diagram
          xml={file.text}
          marks={marks}
          selected={selected}
          onSelect={setSelected}
          onModel={setModel}
          label={`Diagram of ${file.name}`}
        />
      )}
    </section>
  );
}

function marksOf(problems: Problem[]): Mark[] {
  const ids = new Set(problems.flatMap((problem) => problem.element ?? []));
  return [...ids].map((element) => {
    const found = problems.filter((problem) => problem.element === element);
    const text = found.map((problem) => problem.message).join("\n");
    return { element, badges: [{ kind: "stuck" as const, count: found.length, text }] };
  });
}

function Done({ deployment }: { deployment: Deployment }) {
  const processes = deployment.deployments.flatMap((one) => one.processDefinition ?? []);
  const decisions = deployment.deployments.flatMap((one) => one.decisionDefinition ?? []);
  const forms = deployment.deployments.flatMap((one) => one.form ?? []);
  return (
    <>
      {processes.map((process) => (
        <section key={process.processDefinitionKey} class="panel">
          <header>
            <State kind="done">Deployed</State>
            <h2>
              <a
                href={address(["processes", process.processDefinitionId], {
                  version: String(process.processDefinitionVersion),
                })}
              >
                {process.processDefinitionId}
              </a>
            </h2>
            <span class="muted">version {process.processDefinitionVersion}</span>
          </header>
          {mayOnInstances("CREATE", process.processDefinitionId) && (
            <div class="inside">
              <Start
                definition={process.processDefinitionKey}
                process={process.processDefinitionId}
              />
            </div>
          )}
        </section>
      ))}
      {decisions.map((decision) => (
        <p key={decision.decisionDefinitionId}>
          <State kind="done">Deployed</State> Decision{" "}
          <a href={address(["decisions", decision.decisionDefinitionId])}>
            {decision.name || decision.decisionDefinitionId}
          </a>{" "}
          version {decision.version}
        </p>
      ))}
      {forms.map((form) => (
        <p key={form.formId}>
          <State kind="done">Deployed</State> Form {form.formId} version {form.version}
        </p>
      ))}
    </>
  );
}

export const deployView = { deploy: Deploy };
