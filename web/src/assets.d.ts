// Style sheets are bundled by the build.
declare module "*.css";

declare module "*.bpmn" {
  const text: string;
  export default text;
}

declare module "*.dmn" {
  const text: string;
  export default text;
}

declare module "*.form" {
  const text: string;
  export default text;
}

declare module "bpmn-moddle" {
  export class BpmnModdle {
    fromXML(xml: string): Promise<{ rootElement: object; warnings: { message: string }[] }>;
    toXML(element: object): Promise<{ xml: string }>;
  }
}
