//! Real responses fit the OpenAPI description. `released.rs` checks those of every route with [`Description`].

use serde_json::{json, Value};

use crate::support::{HttpPort, Server};

pub struct Description(pub Value);

impl Description {
    pub fn of(port: &HttpPort) -> Description {
        Description(serde_json::from_str(&port.get("/api/v1/openapi.json").body).unwrap())
    }

    /// What is wrong with the response to `request`, a method and a path with its query.
    pub fn faults(&self, request: &str, status: u16, response: &Value) -> Vec<String> {
        let (method, target) = request.split_once(" /api/v1").unwrap();
        let segments: Vec<&str> = target.split('?').next().unwrap().split('/').collect();
        let is_route = |route: &str| {
            let fits = |(expected, given): (&str, &&str)| expected == *given || expected.starts_with('{');
            route.split('/').count() == segments.len() && route.split('/').zip(&segments).all(fits)
        };
        let (_, methods) = self.0["paths"].as_object().unwrap().iter().find(|(route, _)| is_route(route)).unwrap();
        let described = &methods[method.to_lowercase()]["responses"][if status == 200 { "200" } else { "default" }];
        let mut schema = described["content"]["application/json"]["schema"].clone();
        assert!(schema.is_object(), "{request} is not described");
        schema["components"] = self.0["components"].clone();
        let validator = jsonschema::draft202012::new(&schema).unwrap();
        validator.iter_errors(response).map(|fault| format!("{}: {fault}", fault.instance_path())).collect()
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

#[test]
fn the_description_has_the_type_of_each_field() {
    let server = Server::with_http(&[]);
    let port = server.http();
    let request = "GET /api/v1/groups/billing/lag";
    for command in ["topic create Orders", "group create billing", "group reset billing Orders --to begin --yes"] {
        server.done(command);
    }
    let description = Description::of(&port);
    let real: Value = serde_json::from_str(&port.ask(request, &[], "").body).unwrap();
    assert_eq!(description.faults(request, 200, &real), [""; 0]);
    for (key, _) in real["data"][0].as_object().unwrap() {
        let mut mistyped = real.clone();
        let mut lacking = real.clone();
        mistyped["data"][0][key] = json!([]);
        lacking["data"][0].as_object_mut().unwrap().remove(key);
        assert_eq!([mistyped, lacking].map(|wrong| description.faults(request, 200, &wrong).len()), [1, 1], "{key}");
    }
}
