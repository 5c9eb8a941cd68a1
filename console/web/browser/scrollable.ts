/** A `ref` for a box that scrolls. Not every browser lets the keyboard scroll a box that cannot take the focus. */
export function scrollable(box: HTMLElement | null): void {
  box?.setAttribute("tabindex", "0");
}
