// Links to the sibling pages of a view.

/** `tabs` has the URL of each label. */
export function Tabs(props: { label: string; tabs: Record<string, string>; current: string }) {
  return (
    <nav class="tabs" aria-label={props.label}>
      {Object.entries(props.tabs).map(([label, href]) => (
        <a key={label} href={href} aria-current={label === props.current ? "page" : undefined}>
          {label}
        </a>
      ))}
    </nav>
  );
}
