//! The API's OpenAPI description, generated from its operations and the commands' help.

use clap::{Arg, ArgAction, Command, CommandFactory};
use serde_json::{json, Map, Value};

use super::operations::{Operation, OPERATIONS};
use crate::cli::Cli;

pub(super) fn document() -> Value {
    let root = Cli::command();
    let text = json!({ "type": "string" });
    let login =
        json!({ "type": "object", "required": ["user", "secret"], "properties": { "user": text, "secret": text } });
    let mut paths = json!({ "/session": {
        "get": { "summary": "Show who is logged in, and whether a login is required", "responses": responses() },
        "post": { "summary": "Log in; sets a cookie", "requestBody": content(&login), "responses": responses() },
        "delete": { "summary": "Log out", "responses": responses() },
    }});
    for operation in OPERATIONS {
        paths[operation.path][operation.method.to_lowercase()] = describe(operation, operation.find(&root));
    }
    let lines = json!({ "type": "array", "items": text });
    let data = json!({ "description": "What the command prints with --json; null if it prints nothing" });
    json!({
        "openapi": "3.1.0",
        "info": { "title": "metaq", "version": env!("CARGO_PKG_VERSION") },
        "servers": [{ "url": "/api/v1" }],
        "security": [{}, { "basic": [] }],
        "paths": paths,
        "components": {
            "securitySchemes": { "basic": { "type": "http", "scheme": "basic" } },
            "schemas": {
                "Result": { "type": "object", "properties": { "data": data, "notes": lines } },
                "Problem": { "type": "object", "properties": { "error": text, "hints": lines } },
            },
        },
    })
}

fn describe(operation: &Operation, command: &Command) -> Value {
    let subject = operation.path.split('/').filter_map(|segment| segment.strip_prefix('{')?.strip_suffix('}'));
    let mut parameters: Vec<Value> = subject
        .map(|name| json!({ "name": name, "in": "path", "required": true, "schema": { "type": "string" } }))
        .collect();
    let is_second = OPERATIONS.iter().find(|first| first.command == operation.command).map(|it| it.method)
        != Some(operation.method);
    let mut described = json!({
        "operationId": operation.command.replace(' ', "_") + if is_second { "_change" } else { "" },
        "summary": command.get_about().map(ToString::to_string).unwrap_or_default(),
        "description": format!("The same as `metaq {}`.", operation.command),
        "responses": responses(),
    });
    let arguments = operation.parameters(command);
    if ["GET", "DELETE"].contains(&operation.method) {
        let query = |(name, arg): &(&str, &Arg)| json!({ "name": name, "in": "query", "required": arg.is_required_set(), "schema": schema(arg) });
        parameters.extend(arguments.iter().map(query));
    } else {
        let properties: Map<_, _> = arguments.iter().map(|(name, arg)| ((*name).to_owned(), schema(arg))).collect();
        let required: Vec<_> =
            arguments.iter().filter(|(_, arg)| arg.is_required_set()).map(|(name, _)| name).collect();
        described["requestBody"] =
            content(&json!({ "type": "object", "required": required, "properties": properties }));
    }
    described["parameters"] = parameters.into();
    described
}

fn schema(arg: &Arg) -> Value {
    let help = arg.get_help().map(ToString::to_string).unwrap_or_default();
    match arg.get_action() {
        ArgAction::SetTrue => json!({ "type": "boolean", "description": help }),
        ArgAction::Append => json!({ "type": "array", "items": { "type": "string" }, "description": help }),
        _ => json!({ "type": "string", "description": help }),
    }
}

fn content(schema: &Value) -> Value {
    json!({ "content": { "application/json": { "schema": schema } } })
}

fn responses() -> Value {
    let response = |name: &str| {
        let mut response = content(&json!({ "$ref": format!("#/components/schemas/{name}") }));
        response["description"] = name.into();
        response
    };
    json!({ "200": response("Result"), "default": response("Problem") })
}
