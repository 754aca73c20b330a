use serde_json::{Value, json};

use crate::resources::CONFIG_MAPS;

#[test]
fn the_number_of_errors_is_limited() {
    let labels: Value = (0..5000).map(|n| (format!("bad key {n}"), "")).collect();
    let object = json!({"metadata": {"name": "a", "labels": labels}});
    assert_eq!(CONFIG_MAPS.validate(&object, None, "").len(), 1000);
}
