// Fetches the description of the cluster at LOCKSTEP_URL, validates it, and writes openapi.json and schema.ts.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { Validator } from "@seriousme/openapi-schema-validator";
import openapiTS, { astToString } from "openapi-typescript";
import ts from "typescript";

const response = await fetch(`${process.env.LOCKSTEP_URL}/v2/openapi.json`);
const text = await response.text();
assert.deepEqual(await new Validator().validate(text), { valid: true });

const bigint = ts.factory.createKeywordTypeNode(ts.SyntaxKind.BigIntKeyword);
const nodes = await openapiTS(text, {
  transform: (schema) => (schema.format === "int64" || schema.format === "uint64" ? bigint : undefined),
});
await writeFile("openapi.json", text);
await writeFile("schema.ts", astToString(nodes));
