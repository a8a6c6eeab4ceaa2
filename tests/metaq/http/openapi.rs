//! The OpenAPI description has every route. CI's stage `openapi` validates the responses that `released.rs` records.

use serde_json::{Value, json};

use crate::support::{HttpPort, Server};

pub struct Description(pub Value);

impl Description {
    pub fn of(port: &HttpPort) -> Description {
        Description(serde_json::from_str(&port.get("/api/v1/openapi.json").body).unwrap())
    }

    /// Fails unless `request`, a method and a path with its query, is described. With `METAQ_TEST_RESPONSES=DIR`, writes the
    /// response and its schema into that folder, for tests/interop/openapi_responses.py.
    pub fn record(&self, request: &str, status: u16, response: &Value) {
        let (method, target) = request.split_once(" /api/v1").unwrap();
        let segments: Vec<&str> = target.split('?').next().unwrap().split('/').collect();
        let is_route = |route: &str| {
            let fits = |(expected, given): (&str, &&str)| expected == *given || expected.starts_with('{');
            route.split('/').count() == segments.len() && route.split('/').zip(&segments).all(fits)
        };
        let (_, methods) = self.0["paths"].as_object().unwrap().iter().find(|(route, _)| is_route(route)).unwrap();
        let described = &methods[method.to_lowercase()]["responses"][if status == 200 { "200" } else { "default" }];
        let schema = &described["content"]["application/json"]["schema"];
        assert!(schema.is_object(), "{request} is not described");
        if let Some(folder) = std::env::var_os("METAQ_TEST_RESPONSES") {
            let mut schema = schema.clone();
            schema["components"] = self.0["components"].clone();
            let (_, path) = tempfile::Builder::new().prefix("response").tempfile_in(folder).unwrap().keep().unwrap();
            let recorded = json!({ "request": request, "schema": schema, "response": response });
            std::fs::write(path, recorded.to_string()).unwrap();
        }
    }
}

#[test]
fn no_two_operations_share_an_id() {
    let server = Server::with_http(&[]);
    let Description(document) = Description::of(&server.http());
    let operations =
        document["paths"].as_object().unwrap().values().flat_map(|path| path.as_object().unwrap().values());
    let mut ids = Vec::from_iter(operations.filter_map(|operation| operation["operationId"].as_str()));
    ids.sort_unstable();
    assert!(ids.contains(&"group_explain_all"));
    assert_eq!(ids.windows(2).find(|pair| pair[0] == pair[1]), None);
}
