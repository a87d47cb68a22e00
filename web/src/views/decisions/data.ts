// What the decisions' views ask of the API.

import type { Search } from "../../api/client.ts";
import { textOf } from "../../json.ts";
import type { Field } from "../../table.ts";

export interface Definition {
  decisionDefinitionId: string;
  decisionDefinitionKey: string;
  decisionRequirementsId: string;
  decisionRequirementsKey: string;
  decisionRequirementsName: string;
  name: string;
  version: number;
}

export interface Evaluated {
  decisionEvaluationInstanceKey: string;
  decisionDefinitionId: string;
  decisionDefinitionKey: string;
  decisionDefinitionName: string;
  decisionDefinitionVersion: number;
  evaluationDate: string;
  evaluationFailure: string | null;
  processInstanceKey: string | null;
  result: string;
  state: string;
}

/** The path of searches for evaluations. */
export const EVALUATED = "/decision-instances";

/** The evaluations that a filter finds, the newest first. */
export const newest = (filter: Record<string, unknown>): Search => ({
  filter,
  sort: [{ field: "evaluationDate", order: "DESC" }],
});

/** The process instance that has asked, if it was one. */
export const askedBy = ({ processInstanceKey: key }: Evaluated) =>
  key && key !== "-1" ? key : undefined;

/** What a file has of each evaluation. */
export const fields: readonly Field<Evaluated>[] = [
  { title: "When", value: (item) => item.evaluationDate, isTime: true },
  { title: "Decision", value: (item) => item.decisionDefinitionId },
  { title: "Version", value: (item) => item.decisionDefinitionVersion },
  { title: "Result", value: (item) => (item.evaluationFailure ? "" : textOf(item.result)) },
  { title: "Failure", value: (item) => item.evaluationFailure },
  { title: "Key", value: (item) => item.decisionEvaluationInstanceKey },
  { title: "Instance", value: askedBy },
];

/** The inputs of an evaluation, and the rules that matched. */
export interface Explanation {
  evaluatedInputs: { inputId: string; inputName: string; inputValue: string }[];
  matchedRules: {
    ruleId: string;
    ruleIndex: number;
    evaluatedOutputs: { outputId: string; outputName: string; outputValue: string }[];
  }[];
}

/** What `POST /decision-definitions/evaluation` answers. */
export interface Evaluation {
  output: string;
  failureMessage: string | null;
  evaluatedDecisions: (Explanation & {
    decisionDefinitionId: string;
    decisionDefinitionName: string;
    output: string;
  })[];
}
