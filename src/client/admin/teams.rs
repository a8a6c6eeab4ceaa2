//! Admin requests for a broker's usage by user, its record of changes, and its connectivity to other servers.

use super::Admin;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::proto::body::BrokerData;
use crate::proto::body::changes::{ChangeList, ChangeQuery, ReportedChange};
use crate::proto::body::peers::PeerReport;
use crate::proto::body::reports::Rows;
use crate::proto::body::usage::UserUsage;
use crate::proto::remoting::requests::{ProbePeers, ProbeScope};
use crate::proto::remoting::{Command, own_request};

impl Admin {
    pub(crate) async fn usage(&self, broker: &BrokerData) -> Result<Rows<UserUsage>, Error> {
        read_body(&self.read(broker, &Command::request(own_request::GET_USAGE)).await?)
    }

    pub(crate) async fn changes(&self, broker: &BrokerData, query: &ChangeQuery) -> Result<ChangeList, Error> {
        let body = serde_json::to_vec(query).expect("its keys are texts");
        let answer = self.read(broker, &Command::request(own_request::GET_CHANGES).with_body(body)).await?;
        let malformed = |what: String| Error::Malformed { address: broker.broker_name.clone(), what };
        serde_json::from_slice(&answer.body).map_err(|error| malformed(error.to_string()))
    }

    pub(crate) async fn report_change(&self, master: &str, change: &ReportedChange) -> Result<(), Error> {
        let body = serde_json::to_vec(change).expect("its keys are texts");
        self.ask(master, Command::request(own_request::REPORT_CHANGE).with_body(body)).await.map(drop)
    }

    pub(crate) async fn probe_peers(&self, address: &str) -> Result<PeerReport, Error> {
        let header = ProbePeers { scope: Some(ProbeScope::All), member: None };
        let answer = self.ask(address, Command::request(own_request::PROBE_PEERS).with_ext(&header)).await?;
        serde_json::from_slice::<PeerReport>(&answer.body)
            .map_err(|error| Error::Malformed { address: address.to_owned(), what: error.to_string() })
    }
}
