//! The terminal, taken for as long as `quorate top` draws.

use std::io::{self, Write, stdout};

use crossterm::cursor::{Hide, MoveTo, Show};
use crossterm::style::Print;
use crossterm::terminal::{
    self, DisableLineWrap, EnableLineWrap, EnterAlternateScreen, LeaveAlternateScreen,
};
use crossterm::{execute, queue};

use super::line::Line;

/// The whole terminal. It is given back as it was when this is dropped, and before a panic is told.
pub(super) struct Screen(());

impl Screen {
    pub(super) fn take() -> io::Result<Self> {
        terminal::enable_raw_mode()?;
        let screen = Self(());
        let tell = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            give_back();
            tell(panic);
        }));
        execute!(stdout(), EnterAlternateScreen, DisableLineWrap, Hide)?;
        Ok(screen)
    }

    /// Shows the lines that `draw` gives for so many columns and rows, which must fill them.
    pub(super) fn show(&self, draw: impl FnOnce(usize, usize) -> Vec<Line>) -> io::Result<()> {
        let (columns, rows) = terminal::size()?;
        // In one piece and over what is there, so that nothing flickers.
        let mut all = Vec::new();
        for (row, line) in (0..rows).zip(draw(columns.into(), rows.into())) {
            queue!(all, MoveTo(0, row), Print(line))?;
        }
        let mut out = stdout().lock();
        out.write_all(&all)?;
        out.flush()
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        give_back();
    }
}

/// A terminal that refuses this is gone, and nobody can be told.
fn give_back() {
    if terminal::is_raw_mode_enabled().unwrap_or(true) {
        let _ = terminal::disable_raw_mode();
        let _ = execute!(stdout(), Show, EnableLineWrap, LeaveAlternateScreen);
    }
}
