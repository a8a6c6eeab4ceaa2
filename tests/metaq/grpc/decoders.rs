//! Any bytes are a request or an error, and any message is refused or arrives whole.

use metaq::proto::grpc::fuzzing;
use proptest::prelude::*;

use super::*;

#[test]
fn the_corpus_cut_and_damaged() {
    for mut bytes in crate::vectors::corpus("grpc") {
        for at in 0..bytes.len() {
            fuzzing::all(&bytes[..=at]);
            let whole = bytes[at];
            for damaged in [0, 0xFF, whole ^ 0x80, whole ^ 2] {
                bytes[at] = damaged;
                fuzzing::all(&bytes);
            }
            bytes[at] = whole;
        }
    }
}

proptest! {
    #[test]
    fn any_bytes(bytes in prop::collection::vec(prop_oneof![any::<u8>(), 0..0x24u8], 0..64)) {
        fuzzing::all(&bytes);
    }

    #[test]
    fn no_text_adds_a_property_of_its_own(texts in prop::array::uniform8("(a|é| |\\||\u{1}|\u{2}DELAY\u{1}3|[b-z]{3}){0,2}")) {
        let [id, tag, key, group, trace, host, name, value] = texts;
        let mut sent = message("a", |system| {
            (system.message_id, system.tag, system.keys) = (format!("i{id}"), Some(tag), vec![key]);
            (system.message_group, system.trace_context, system.born_host) = (Some(group), Some(trace), host);
        });
        sent.user_properties.insert(format!("n{name}"), value);
        if let Some(got) = fuzzing::stored(&sent) {
            prop_assert_eq!(system(&got).message_group(), system(&sent).message_group());
            prop_assert_eq!(system(&got).trace_context(), system(&sent).trace_context());
        }
    }

    #[test]
    fn a_plain_message_arrives_whole(
        user_properties in prop::collection::btree_map("[a-zé]{1,8}", "[ -~é]{0,8}", 0..8),
        keys in prop::collection::vec("[!-~]{1,8}", 0..4),
        body in prop::collection::vec(any::<u8>(), 1..64),
    ) {
        let sent = Message { user_properties, body: body.into(), ..message("a", |system| system.keys = keys) };
        let got = fuzzing::stored(&sent).unwrap();
        prop_assert_eq!((&got.body, &system(&got).keys), (&sent.body, &system(&sent).keys));
    }
}
