//! No key that was meant to protect is passed over, and the keys of Apache's proxy are known.

use metaq::config::broker::{BrokerSettings, UpdateError};
use metaq::config::keys::SetError;
use metaq::config::nameserver::NameServerSettings;

use super::{assert_refused, printed, value};
use crate::support::{metaq, run_command};

#[test]
fn a_near_miss_of_a_protecting_key_stops_the_start() {
    for (line, meant) in [
        ("authorizationEnable=true", "authorizationEnabled"),
        ("aclEnabled=true", "aclEnable"),
        ("enableAuthentication=true", "authenticationEnabled"),
        ("aclEnable＝true", "aclEnable"),
        (r#"{"enableACL":true}"#, "aclEnable"),
        ("-Dtls.server.mode=enforcing", "tls.server.mode"),
        ("useSSL=true", "useTLS"),
        ("innerCredentialFile=inner.json", "innerCredentialsFile"),
        ("authEnabled=true", "authenticationEnabled"),
        ("bindAddr=127.0.0.1", "bindAddress"),
        ("bindAdress=127.0.0.1", "bindAddress"),
    ] {
        for error in [BrokerSettings::default().apply(line).err(), NameServerSettings::default().apply(line).err()] {
            assert!(
                matches!(&error, Some(SetError::NearMiss { nearest, .. }) if nearest == meant),
                "{line}: {error:?}"
            );
        }
    }
    let harmless = "fileReserveTime=1\ntls.server.keyPasword=x\naclCacheMaxNums=1\nbrokerAddress=a\nenable=1";
    assert_eq!(BrokerSettings::default().apply(harmless).unwrap().len(), 5);

    let says = ["did you mean `tls.server.mode`?"];
    for server in ["broker", "nameserver"] {
        assert_refused(&printed(server, "tls.server.mod=enforcing", &[]), 1, &[says[0], "line 1"]);
        assert_refused(&printed(server, "", &["--set", "tls.server.mod=enforcing"]), 2, &says);
        let mut command = metaq(&[server, "-p"]);
        command.env("METAQ_SET_TLS_SERVER_MOD", "enforcing");
        assert_refused(&run_command(command, ""), 2, &says);
    }
}

#[test]
fn every_key_of_the_proxy_is_supported_ignored_or_refused() {
    for key in include_str!("../../../vectors/settings/apache-proxy.keys").lines().skip(1) {
        assert!(!matches!(BrokerSettings::default().set(key, "1"), Err(SetError::UnknownKey { .. })), "{key}");
    }
    let refused = printed("broker", "enableACL=true\ntlsCertPath=/a.pem\nuseDelayLevel=true", &[]);
    assert_refused(&refused, 1, &["set aclEnable=true", "set tls.server.certPath", "`useDelayLevel=true`"]);
    let taken = printed("broker", "enableACL=false\nrocketMQClusterName=C\nenableTopicMessageTypeCheck=false", &[]);
    assert_eq!((value(&taken, "enableTopicMessageTypeCheck"), taken.err.as_str()), ("false", ""));
}

#[test]
fn the_limits_of_the_proxy_are_settings_with_ranges() {
    let mut settings = BrokerSettings::default();
    for (key, last, beyond) in [
        ("minInvisibleTimeMillsForRecv", "0", "-1"),
        ("maxInvisibleTimeMills", "43200000", "43200001"),
        ("maxUserPropertySize", "1", "0"),
        ("userPropertyMaxNum", "0", "-1"),
        ("maxMessageGroupSize", "1", "0"),
    ] {
        assert_eq!(settings.update(&format!("{key}={last}")).unwrap().now, [key]);
        assert!(settings.set(key, beyond).is_err(), "{key}");
    }
}

#[test]
fn no_request_opens_metrics_or_secrets() {
    for key in ["metricsPlainText", "secretsForInnerClients"] {
        assert_eq!(BrokerSettings::default().update(&format!("{key}=true")), Err(UpdateError::Protected));
        assert!(BrokerSettings::default().update(&format!("{key}=false")).is_ok());
    }
}
