//! Lines of text in colours, cut or filled to a width.

use std::fmt::{self, Display};

use crossterm::style::{Color, StyledContent, Stylize};
use unicode_width::UnicodeWidthChar;

/// A line on a terminal. Shown, it has the sequences that give it its colours.
#[derive(Default)]
pub(super) struct Line(Vec<StyledContent<String>>);

impl Line {
    /// Text in the terminal's own colour.
    pub(super) fn plain(text: impl Into<String>) -> Self {
        Self::styled(text.into().stylize())
    }

    pub(super) fn colored(text: impl Into<String>, color: Color) -> Self {
        Self::styled(text.into().with(color))
    }

    /// Without control characters: what validators say must not steer the terminal.
    pub(super) fn styled(text: StyledContent<String>) -> Self {
        let harmless = text.content().replace(char::is_control, "");
        Self(vec![StyledContent::new(*text.style(), harmless)])
    }

    /// So many columns: what is beyond them is cut, and what lacks is blank on the right.
    pub(super) fn left(self, columns: usize) -> Self {
        let (line, blank) = self.cut(columns);
        [line, blank].into_iter().collect()
    }

    /// The same, blank on the left.
    pub(super) fn right(self, columns: usize) -> Self {
        let (line, blank) = self.cut(columns);
        [blank, line].into_iter().collect()
    }

    /// What fits into so many columns, and blanks for the others.
    fn cut(self, columns: usize) -> (Self, Self) {
        let (mut left, mut full) = (columns, false);
        let parts = self.0.into_iter().map(|part| {
            let fitting = part.content().chars().take_while(|letter| {
                let width = letter.width().unwrap_or(0);
                full |= width > left;
                left -= if full { 0 } else { width };
                !full
            });
            StyledContent::new(*part.style(), fitting.collect())
        });
        let line = Self(parts.collect());
        (line, Self::plain(" ".repeat(left)))
    }

    /// Without its colours.
    #[cfg(test)]
    pub(super) fn text(&self) -> String {
        self.0.iter().map(|part| part.content().as_str()).collect()
    }
}

/// One after the other.
impl FromIterator<Self> for Line {
    fn from_iter<I: IntoIterator<Item = Self>>(parts: I) -> Self {
        Self(parts.into_iter().flat_map(|part| part.0).collect())
    }
}

impl Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|part| part.fmt(f))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_have_their_width_whatever_stands_in_them() {
        let line = || Line::from_iter([Line::plain("a東京"), Line::colored("b", Color::Red)]);
        assert_eq!(line().left(8).text(), "a東京b  ");
        assert_eq!(line().right(8).text(), "  a東京b");
        assert_eq!(line().left(4).text(), "a東 ");
        assert_eq!(line().left(0).text(), "");
    }

    #[test]
    fn no_text_steers_the_terminal() {
        assert_eq!(Line::plain("a\x1b[2J\r\n\u{9b}b").to_string(), "a[2Jb");
    }
}
