//! Where clients come in: a port, or a socket in the file system.

use std::fs::{self, File, Permissions, TryLockError};
use std::io::{self, ErrorKind};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Once};
use std::time::Duration;

use nix::unistd::{AccessFlags, access};
use quorate_files::address::ListenAddress;
use tokio::net::{TcpListener, TcpStream, UnixListener, UnixSocket, UnixStream};
use tokio::time::{Instant, sleep};
use tokio_util::either::Either;

use super::accept::Accept;

/// Connections that the system keeps until they are accepted.
const BACKLOG: u32 = 1_024;
/// How long another process may take to make a socket in the same folder.
const MAKING: Duration = Duration::from_millis(250);

/// A listener for clients.
#[derive(Debug)]
pub enum ClientListener {
    /// On a port.
    Tcp(TcpListener),
    /// On a socket with this path.
    Unix(UnixListener, Arc<SocketFile>),
    /// On the socket of another listener, which goes on after this one.
    Lent(UnixListener, Arc<SocketFile>),
}

/// The file of a socket.
#[derive(Debug)]
pub struct SocketFile {
    path: PathBuf,
    removed: Once,
}

impl SocketFile {
    /// Only once: afterwards the path may be another process's.
    pub(crate) fn remove(&self) {
        // One that stays is taken over by the next start.
        self.removed.call_once(|| drop(fs::remove_file(&self.path)));
    }
}

impl ClientListener {
    /// Listens there.
    ///
    /// # Errors
    /// Those of the system.
    pub async fn bind(address: &ListenAddress) -> io::Result<Self> {
        match address {
            ListenAddress::Tcp(address) => TcpListener::bind(address).await.map(Self::Tcp),
            ListenAddress::Unix(path) => {
                let listener = bind_socket(path).await?;
                let (path, removed) = (path.clone(), Once::new());
                Ok(Self::Unix(listener, Arc::new(SocketFile { path, removed })))
            }
        }
    }

    /// Another listener in the same place. When it ends, this one goes on, and nobody is refused in between.
    pub(crate) fn lend(&self) -> io::Result<Self> {
        match self {
            Self::Tcp(listener) => lend_port(listener).map(Self::Tcp),
            Self::Unix(listener, file) | Self::Lent(listener, file) => {
                let same = listener.as_fd().try_clone_to_owned()?;
                Ok(Self::Lent(
                    UnixListener::from_std(same.into())?,
                    Arc::clone(file),
                ))
            }
        }
    }

    /// Where it listens.
    pub fn address(&self) -> io::Result<ListenAddress> {
        match self {
            Self::Tcp(listener) => listener.local_addr().map(ListenAddress::Tcp),
            Self::Unix(_, file) | Self::Lent(_, file) => Ok(ListenAddress::Unix(file.path.clone())),
        }
    }

    /// The file to remove before this is closed: as long as it listens, no other process takes the path.
    pub(super) fn file(&self) -> Option<Arc<SocketFile>> {
        match self {
            Self::Tcp(_) | Self::Lent(..) => None,
            Self::Unix(_, file) => Some(Arc::clone(file)),
        }
    }
}

impl Drop for ClientListener {
    fn drop(&mut self) {
        if let Self::Unix(_, file) = self {
            file.remove();
        }
    }
}

/// As [`ClientListener::lend`], of a port.
pub(crate) fn lend_port(listener: &TcpListener) -> io::Result<TcpListener> {
    TcpListener::from_std(listener.as_fd().try_clone_to_owned()?.into())
}

/// Fails as making a socket would, at a place where nobody listens.
pub fn could_make_socket(path: &Path) -> io::Result<()> {
    require_no_other(path)?;
    let needed = AccessFlags::R_OK | AccessFlags::W_OK | AccessFlags::X_OK;
    Ok(access(folder_of(path), needed)?)
}

fn require_no_other(path: &Path) -> io::Result<()> {
    let is_socket = fs::metadata(path).is_ok_and(|found| found.file_type().is_socket());
    if !is_socket && fs::symlink_metadata(path).is_ok() {
        let why = "something else than a socket is there";
        return Err(io::Error::new(ErrorKind::AlreadyExists, why));
    }
    Ok(())
}

fn folder_of(path: &Path) -> &Path {
    let folder = path
        .parent()
        .filter(|folder| !folder.as_os_str().is_empty());
    folder.unwrap_or(Path::new("."))
}

/// Listens on a socket that its owner alone may use. One that a dead process has left is taken over, and one in use is not.
async fn bind_socket(path: &Path) -> io::Result<UnixListener> {
    // Of two processes that start at one time, the second finds what the first has made. The lock of a data directory is never given
    // back, and keeps a second one out by itself.
    let (folder, end) = (File::open(folder_of(path))?, Instant::now() + MAKING);
    while matches!(folder.try_lock(), Err(TryLockError::WouldBlock)) && Instant::now() < end {
        sleep(MAKING / 50).await;
    }
    match UnixStream::connect(path).await {
        Err(error) if error.kind() == ErrorKind::NotFound => require_no_other(path)?,
        Err(error) if error.kind() == ErrorKind::ConnectionRefused => {
            require_no_other(path)?;
            fs::remove_file(path)?;
        }
        // Too many wait to be accepted.
        Err(error) if error.kind() != ErrorKind::WouldBlock => return Err(error),
        _ => return Err(ErrorKind::AddrInUse.into()),
    }
    let socket = UnixSocket::new_stream()?;
    socket.bind(path)?;
    // Nobody can connect before it listens.
    fs::set_permissions(path, Permissions::from_mode(0o600))?;
    socket.listen(BACKLOG)
}

impl From<TcpListener> for ClientListener {
    fn from(listener: TcpListener) -> Self {
        Self::Tcp(listener)
    }
}

impl AsFd for ClientListener {
    fn as_fd(&self) -> BorrowedFd<'_> {
        match self {
            Self::Tcp(listener) => listener.as_fd(),
            Self::Unix(listener, _) | Self::Lent(listener, _) => listener.as_fd(),
        }
    }
}

impl Accept for ClientListener {
    type Accepted = Either<TcpStream, UnixStream>;

    async fn accept(&self) -> io::Result<Self::Accepted> {
        match self {
            Self::Tcp(listener) => {
                let (stream, _) = Accept::accept(listener).await?;
                Ok(Either::Left(stream))
            }
            Self::Unix(listener, _) | Self::Lent(listener, _) => {
                let (stream, _) = listener.accept().await?;
                Ok(Either::Right(stream))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_socket_that_was_lent_goes_on() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("admin.sock");
        let own = ClientListener::bind(&ListenAddress::Unix(path.clone())).await;
        let own = own.unwrap();
        let lent = own.lend().unwrap();
        let _first = UnixStream::connect(&path).await.unwrap();
        lent.accept().await.unwrap();
        assert!(lent.file().is_none(), "the file is not its to remove");
        let _second = UnixStream::connect(&path).await.unwrap();
        drop(lent);
        own.accept().await.unwrap();
    }

    #[tokio::test]
    async fn a_listener_takes_its_own_file_along_and_no_later_one() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("admin.sock");
        let address = ListenAddress::Unix(path.clone());
        let draining = ClientListener::bind(&address).await.unwrap();
        draining.file().unwrap().remove();
        let next = ClientListener::bind(&address).await.unwrap();
        drop(draining);
        assert!(path.exists());
        drop(next);
        assert!(!path.exists());
    }

    #[tokio::test]
    async fn a_socket_of_a_dead_process_is_taken_over_and_one_in_use_is_not() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("admin.sock");
        let address = ListenAddress::Unix(path.clone());
        let first = ClientListener::bind(&address).await.unwrap();
        assert_eq!(first.address().unwrap(), address);
        let mode = fs::metadata(&path).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        let refused = ClientListener::bind(&address).await.unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::AddrInUse);

        drop(first);
        drop(UnixListener::bind(&path).unwrap());
        assert!(path.exists(), "as after a crash");
        let second = ClientListener::bind(&address).await.unwrap();
        let client = UnixStream::connect(&path);
        let (client, accepted) = tokio::join!(client, Accept::accept(&second));
        assert!(client.is_ok() && accepted.is_ok());

        let other = folder.path().join("notes.txt");
        fs::write(&other, "no socket").unwrap();
        let refused = ClientListener::bind(&ListenAddress::Unix(other.clone())).await;
        assert_eq!(refused.unwrap_err().kind(), ErrorKind::AlreadyExists);
        assert_eq!(fs::read(other).unwrap(), b"no socket");
    }
}
