//! An endpoint that passes a validator's answers on, with some bytes replaced.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};

/// Serves until the test ends, and gives its URL. What is replaced must be as long as what replaces it.
pub(crate) fn forger(honest: SocketAddr, real: Vec<u8>, forged: Vec<u8>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let (real, forged) = (real.clone(), forged.clone());
            std::thread::spawn(move || pass_on(client, honest, &real, &forged));
        }
    });
    url
}

fn pass_on(
    mut client: TcpStream,
    honest: SocketAddr,
    real: &[u8],
    forged: &[u8],
) -> std::io::Result<()> {
    let mut server = TcpStream::connect(honest)?;
    let (mut from, mut to) = (client.try_clone()?, server.try_clone()?);
    std::thread::spawn(move || std::io::copy(&mut from, &mut to));
    // Short answers come in one piece.
    let mut buffer = vec![0; 1 << 16];
    while let length @ 1.. = server.read(&mut buffer)? {
        let answer = &mut buffer[..length];
        while let Some(at) = answer.windows(real.len()).position(|it| it == real) {
            answer[at..at + real.len()].copy_from_slice(forged);
        }
        client.write_all(answer)?;
    }
    Ok(())
}
