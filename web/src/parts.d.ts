// What is used of a library that brings no types.
declare module "dmn-js" {
  export default class Viewer {
    constructor(options: { container: HTMLElement; position?: string });
    importXML(xml: string, options?: { open?: boolean }): Promise<{ warnings: unknown[] }>;
    getViews(): { id: string; type: string; element: { id?: string } }[];
    open(view: { id: string }): Promise<{ warnings: unknown[] }>;
    on(event: "views.changed", listener: () => void): void;
    getActiveView(): { type: string; element: { id?: string } } | undefined;
    getActiveViewer(): { get(service: "canvas"): { zoom(scale: string, centre: string): void } };
    destroy(): void;
  }
}
