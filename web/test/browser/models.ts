// Builds models from fragments. They have no diagram, so the console lays them out.

import { deploy } from "./world.ts";

/** A service task whose job type is its id. */
export const task = (id: string, content = "") =>
  `<serviceTask id="${id}"><extensionElements><zeebe:taskDefinition type="${id}"/></extensionElements>${content}</serviceTask>`;

/** Sequence flows that connect elements in this order. */
export const chain = (...ids: string[]) =>
  ids
    .slice(1)
    .map(
      (to, at) => `<sequenceFlow id="${ids[at]}_${to}" sourceRef="${ids[at]}" targetRef="${to}"/>`,
    )
    .join("");

/** Makes an activity run for each `item` in the variable `items`. */
export const FOR_EACH =
  '<multiInstanceLoopCharacteristics><extensionElements><zeebe:loopCharacteristics inputCollection="=items" inputElement="item"/></extensionElements></multiInstanceLoopCharacteristics>';

/** Deploys a process with a start event `start` and these elements. */
export const deployModel = (id: string, ...elements: string[]) =>
  deploy({
    [`${id}.bpmn`]: `<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" id="d" targetNamespace="test"><process id="${id}" isExecutable="true"><startEvent id="start"/>${elements.join("")}</process></definitions>`,
  });
