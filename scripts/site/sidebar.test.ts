import { expect, test } from "vitest";
import { sidebarOf } from "./sidebar.ts";

test("the sidebar has the first link of each row and list item, by section", () => {
  const index = `# Manual
- [Before](a.md)
## Tables
| Page | Contents |
| --- | --- |
| [The \`<a>\` page](a.md#part) | See [more](b/) |
## Text
[Paragraph](a.md)
## Lists
- **[Folder](b/)** and [more](a.md)
- [Home](../README.md)
- [Outside](https://example.com/a.md)`;
  const files = { "README.md": "", "docs/README.md": index, "docs/a.md": "", "docs/b/README.md": "" };
  expect(sidebarOf(new Map(Object.entries(files)))).toEqual([
    { text: "Tables", items: [{ text: "The &lt;a> page", link: "/docs/a.html#part" }] },
    {
      text: "Lists",
      items: [
        { text: "Folder", link: "/docs/b/" },
        { text: "Home", link: "/" },
      ],
    },
  ]);
});
