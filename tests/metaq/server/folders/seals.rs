//! Checksums over whole records, and whole batches, as users see them. `tests/released/write_seals_store.py` says what the
//! fixture holds.

use std::fs;
use std::path::Path;

use metaq::proto::message::record::{BodyCrc, PROPERTIES_MAX, iterate};
use metaq::proto::message::seal;
use metaq::proto::remoting::response;

use crate::released::{SETTINGS, unpack};
use crate::support::{Server, run, send_command, set_flags};

/// Overwrites the log at the first place where it has the bytes `from`.
fn overwrite(data: &Path, from: &[u8], to: &[u8]) {
    let path = data.join("commitlog/00000000000000000000");
    let mut log = fs::read(&path).unwrap();
    let at = log.windows(from.len()).position(|bytes| bytes == from).unwrap();
    log[at..at + to.len()].copy_from_slice(to);
    fs::write(path, log).unwrap();
}

fn orders(server: &Server) -> Vec<String> {
    // A read of a corrupt record fails until the broker has found that no replica has it.
    let tail = server.until("tail Orders --from begin --format {body}", |ran| ran.code == Some(0));
    tail.out.lines().map(str::to_owned).collect()
}

#[test]
fn version_11_opens_whole_and_a_flipped_bit_in_a_property_is_found() {
    let folder = unpack("11/seals.tar.gz");
    let data = folder.path().join("data");
    let server = Server::in_directory(&data, &set_flags(&SETTINGS));
    assert_eq!(orders(&server), ["order", "debit", "credit"]);
    assert_eq!(server.done("tail Chat --lite room --from begin --format {body}").trim(), "hello");
    let shown = server.done("tail Orders --from begin --json");
    assert!(shown.contains("amount") && !shown.contains("CRC32"), "{shown}");
    server.stop();
    let check = || run(&["store", "check", data.to_str().unwrap(), "--property-crc"]);
    assert_eq!(check().code, Some(0));

    overwrite(&data, b"amount\x01100", b"amount\x01900");

    let corrupt = check();
    assert!(corrupt.code == Some(1) && corrupt.says("record crc mismatch"), "{corrupt:?}");
    assert_eq!(orders(&Server::in_directory(&data, &set_flags(&SETTINGS))), ["debit", "credit"]);
}

#[test]
fn version_11_opens_without_a_batch_whose_end_is_lost() {
    let folder = unpack("11/seals.tar.gz");
    let data = folder.path().join("data");
    overwrite(&data, b"credit", &[0; 512]);
    assert_eq!(orders(&Server::in_directory(&data, &set_flags(&SETTINGS))), ["order"]);
}

#[tokio::test]
async fn every_send_gets_the_brokers_checksum_and_no_other() {
    let server = Server::start();
    server.done("topic create Orders -q 1");
    let client = server.client().await;
    let stored = async |offset| {
        let pulled = client.pull("billing", "Orders", offset, Default::default()).await;
        let record = iterate(&pulled.body, BodyCrc::VerifyRecord).next().unwrap().unwrap();
        assert_eq!(record.check_property_crc(), Ok(()));
        String::from_utf8(record.properties_bytes().to_vec()).unwrap()
    };

    client.send("Orders", "forged", &[("__CRC32#", "1234567890"), ("pad", "a")]).await;
    let properties = stored(0).await;
    assert_eq!(properties.matches("__CRC32#").count(), 1, "{properties:?}");

    let longest = "a".repeat(PROPERTIES_MAX - properties.len() + 1);
    client.send("Orders", "longest", &[("pad", &longest)]).await;
    assert_eq!(stored(1).await.len(), PROPERTIES_MAX);
    for excess in [1, seal::SIZE] {
        let too_long = "a".repeat(longest.len() + excess);
        let refused = client.ask(send_command("Orders", "too long", &[("pad", &too_long)])).await;
        assert_eq!(refused.code, response::MESSAGE_ILLEGAL);
    }
}
