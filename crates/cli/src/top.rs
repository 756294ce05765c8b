//! `quorate top`: a network, live, in a terminal.

mod line;
mod screen;
mod seen;
mod view;

use std::io::IsTerminal;
use std::path::Path;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use crossterm::event::{self, Event, KeyCode, KeyEvent, KeyEventKind, KeyModifiers};
use quorate_console::client::{Client, within};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_rpc::admin::v1::{GetStatusRequest, GetStatusResponse};
use quorate_rpc::common::v1::ErrorReason;
use quorate_rpc::reason_of;
use serde::Deserialize;
use tokio::signal::unix::{SignalKind, signal};

use crate::args::TopArgs;
use screen::Screen;
use seen::{Absence, Network};

/// How often each validator is asked.
const EVERY: Duration = Duration::from_secs(1);
/// How long an answer may take: whoever needs longer is of no use to clients either.
const DEADLINE: Duration = Duration::from_secs(3);
/// How long a key may wait.
const LOOK: Duration = Duration::from_millis(100);

/// What happens besides keys.
enum News {
    /// What the validator with this place in the list says, or why it says nothing.
    Answer(usize, Result<Box<GetStatusResponse>, Absence>),
    /// The process is told to end.
    End,
}

/// What `devnet` writes about its validators; the rest of it is not needed here.
#[derive(Deserialize)]
struct NetworkFile {
    validators: Vec<Listed>,
}

#[derive(Deserialize)]
struct Listed {
    name: String,
    admin: String,
}

pub(crate) async fn run(args: TopArgs, json: bool) -> Result<(), Failure> {
    let mut members = args
        .network
        .as_deref()
        .map_or_else(|| Ok(Vec::new()), read)?;
    members.extend(args.admin.into_iter().map(|admin| Listed {
        name: admin.trim_start_matches("http://").to_owned(),
        admin,
    }));
    if json || !std::io::stdout().is_terminal() || !std::io::stdin().is_terminal() {
        let error = anyhow!(
            "`quorate top` draws on a terminal, and this is none: `quorate status --admin {} --json` says the same once",
            members.first().map_or("URL", |member| &member.admin)
        );
        return Err(Failure::new(Kind::Usage, error));
    }
    let (news, told) = channel();
    for (place, member) in members.iter().enumerate() {
        tokio::spawn(ask(place, member.admin.clone(), news.clone()));
    }
    let mut terminated = signal(SignalKind::terminate()).context("no signals")?;
    tokio::spawn(async move {
        terminated.recv().await;
        let _ = news.send(News::End);
    });
    let network = Network::new(members.into_iter().map(|member| member.name));
    let drawn = tokio::task::spawn_blocking(move || {
        let screen = Screen::take().context("cannot take the terminal")?;
        draw(&screen, network, &told)
    });
    drawn.await.context("the view broke off")??;
    Ok(())
}

fn read(path: &Path) -> Result<Vec<Listed>, Failure> {
    let text = std::fs::read_to_string(path);
    let text = text
        .with_context(|| format!("cannot read {}", path.display()))
        .or_fail(Kind::File)?;
    let file: NetworkFile = serde_json::from_str(&text)
        .with_context(|| {
            format!(
                "{} is not the network.json that `quorate devnet --data-dir` writes",
                path.display()
            )
        })
        .or_fail(Kind::File)?;
    if file.validators.is_empty() {
        let error = anyhow!("{} names no validators", path.display());
        return Err(Failure::new(Kind::File, error));
    }
    Ok(file.validators)
}

/// Asks one validator again and again, until nobody wants to know.
async fn ask(place: usize, admin: String, news: Sender<News>) {
    let mut client = None;
    loop {
        let began = Instant::now();
        let answer = status(&mut client, &admin).await;
        let answer = answer.map(Box::new);
        if news.send(News::Answer(place, answer)).is_err() {
            return;
        }
        tokio::time::sleep(EVERY.saturating_sub(began.elapsed())).await;
    }
}

/// What it says, or in a few words why it does not.
async fn status(client: &mut Option<Client>, admin: &str) -> Result<GetStatusResponse, Absence> {
    let client = match client {
        Some(client) => client,
        None => {
            let connected = Client::connect(admin).await.map_err(|failure| {
                let story = failure.to_string();
                Absence::Silent(story.rsplit(": ").next().unwrap_or_default().to_owned())
            });
            client.insert(connected?)
        }
    };
    let request = within(GetStatusRequest {}, DEADLINE);
    let answer = client.admin().get_status(request).await;
    let answer = answer.map_err(|status| match reason_of(&status) {
        Some(ErrorReason::StandingBy) => Absence::StandsBy(status.message().to_owned()),
        Some(ErrorReason::Joining) => Absence::Joins(status.message().to_owned()),
        _ => Absence::Silent(status.message().to_owned()),
    })?;
    Ok(answer.into_inner())
}

/// Draws until somebody has seen enough.
fn draw(screen: &Screen, mut network: Network, told: &Receiver<News>) -> anyhow::Result<()> {
    let mut stale = true;
    let mut scrolled = 0;
    loop {
        for news in told.try_iter() {
            match news {
                News::Answer(place, answer) => {
                    network.tell(place, Instant::now(), answer.map(|it| *it))
                }
                News::End => return Ok(()),
            }
            stale = true;
        }
        if std::mem::take(&mut stale) {
            screen
                .show(|columns, rows| {
                    network.scroll(std::mem::take(&mut scrolled), view::members_in(rows));
                    view::draw(&network, Instant::now(), columns, rows)
                })
                .context("cannot draw")?;
        }
        if event::poll(LOOK).context("cannot read keys")? {
            match event::read().context("cannot read keys")? {
                Event::Key(key) if key.kind != KeyEventKind::Release => match wish(key) {
                    Some(Wish::End) => return Ok(()),
                    Some(Wish::Pause) => network.paused = !network.paused,
                    Some(Wish::Scroll(rows)) => scrolled = rows,
                    None => {}
                },
                _ => {}
            }
            stale = true;
        }
    }
}

/// What a key is for.
#[derive(Debug, PartialEq, Eq)]
enum Wish {
    End,
    Pause,
    Scroll(isize),
}

fn wish(key: KeyEvent) -> Option<Wish> {
    match key.code {
        KeyCode::Char('c') if key.modifiers.contains(KeyModifiers::CONTROL) => Some(Wish::End),
        KeyCode::Char('q') | KeyCode::Esc => Some(Wish::End),
        KeyCode::Char('p' | ' ') => Some(Wish::Pause),
        KeyCode::Up | KeyCode::Char('k') => Some(Wish::Scroll(-1)),
        KeyCode::Down | KeyCode::Char('j') => Some(Wish::Scroll(1)),
        KeyCode::PageUp => Some(Wish::Scroll(-10)),
        KeyCode::PageDown => Some(Wish::Scroll(10)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_do_what_the_last_line_says() {
        let key = |code| wish(KeyEvent::new(code, KeyModifiers::NONE));
        let interrupt = KeyEvent::new(KeyCode::Char('c'), KeyModifiers::CONTROL);
        assert_eq!(wish(interrupt), Some(Wish::End));
        assert_eq!(key(KeyCode::Char('q')), Some(Wish::End));
        assert_eq!(key(KeyCode::Char(' ')), Some(Wish::Pause));
        assert_eq!(key(KeyCode::Down), Some(Wish::Scroll(1)));
        assert_eq!(key(KeyCode::Char('c')), None);
    }
}
