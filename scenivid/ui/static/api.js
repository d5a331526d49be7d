// The page of the HTTP API, from what the server says of itself.
const make = (tag, ...children) => {
  const element = document.createElement(tag);
  element.append(...children);
  return element;
};
const kind = ({ type, enum: some, anyOf, oneOf = anyOf, description, minimum, maximum }) =>
  description ?? (oneOf ? oneOf.map(kind).join(" or ") : some ? some.join(", ") : maximum === undefined ? type : `${minimum} to ${maximum}`);
const field = (name, schema, needed) => make("li", make("code", name), `: ${kind(schema)}${needed ? "" : " (optional)"}`);
const { paths } = await (await fetch("/api/openapi.json")).json();
for (const [path, methods] of Object.entries(paths)) {
  for (const [method, { summary, parameters = [], requestBody }] of Object.entries(methods)) {
    const schema = Object.values(requestBody?.content ?? {})[0]?.schema;
    const fields = Object.entries(schema?.properties ?? {}).map(([name, one]) => field(name, one, schema.required?.includes(name)));
    const asked = parameters.filter((one) => one.in === "query").map((one) => field(`?${one.name}=`, one.schema, one.required));
    document.querySelector("main").append(make("section", make("h2", make("code", `${method.toUpperCase()} ${path}`)),
      make("p", summary), make("ul", ...asked, ...fields, ...(schema?.format === "binary" ? [make("li", "the bytes of the file")] : []))));
  }
}
