//! Blocking connections that read and write only when a test says so.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};

use metaq::proto::remoting::{Command, Serialization, frame, response};

use super::wait::PROCESS_LIMIT;

pub struct Peer(pub TcpStream);

impl Peer {
    pub fn connect(address: SocketAddr) -> Peer {
        let stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(PROCESS_LIMIT)).unwrap();
        stream.set_write_timeout(Some(PROCESS_LIMIT)).unwrap();
        Peer(stream)
    }

    pub fn write(&mut self, bytes: &[u8]) {
        self.0.write_all(bytes).unwrap();
    }

    pub fn read(&mut self) -> io::Result<Command> {
        let mut bytes = vec![0; 4];
        self.0.read_exact(&mut bytes)?;
        bytes.resize(frame::announced_len(&bytes).unwrap().unwrap(), 0);
        self.0.read_exact(&mut bytes[4..])?;
        Ok(Command::decode(&frame::next(&bytes).unwrap().unwrap()).unwrap())
    }

    pub fn ask(&mut self, command: &Command) -> io::Result<Command> {
        self.0.write_all(&encoded(command))?;
        self.read()
    }

    /// The response has to be a success.
    #[track_caller]
    pub fn get(&mut self, command: &Command) -> Command {
        let response = self.ask(command).unwrap();
        assert_eq!(response.code, response::SUCCESS, "{}: {:?}", command.code, response.remark);
        response
    }

    /// Waits for the server to close the connection, which must have nothing to read.
    pub fn is_closed(&mut self) -> bool {
        match self.0.read(&mut [0]) {
            Ok(read) => read == 0,
            Err(error) => error.kind() == io::ErrorKind::ConnectionReset,
        }
    }
}

pub fn encoded(command: &Command) -> Vec<u8> {
    let mut bytes = Vec::new();
    command.encode(Serialization::Json, &mut bytes).unwrap();
    bytes
}
