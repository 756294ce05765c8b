//! What `quorate top` draws.

use std::collections::VecDeque;
use std::time::Instant;

use crossterm::style::{Color, Stylize};
use quorate_console::output::grouped;
use quorate_rpc::admin::v1::GetStatusResponse;
use quorate_rpc::common::v1::Execution;

use super::line::Line;
use super::seen::{Absence, Member, Network, Warning, is_up};

/// Columns of the curve of heights.
const CURVE: usize = 20;
/// Columns that a member's state has at least: on a narrow terminal the right of the table is cut instead.
const STATE_MIN: usize = 15;
/// Rows that members leave to warnings.
const WARNINGS_MIN: usize = 4;
const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
const GOOD: Color = Color::DarkGreen;
const BAD: Color = Color::DarkRed;
const DIM: Color = Color::DarkGrey;

/// All lines of a terminal of this size.
pub(super) fn draw(network: &Network, now: Instant, columns: usize, rows: usize) -> Vec<Line> {
    let mut lines = vec![summary(network)];
    let mut table = table(network, columns);
    table.truncate(1 + members_in(rows));
    lines.append(&mut table);
    lines.push(Line::colored("─".repeat(columns), DIM));
    lines.extend(network.warnings.iter().map(|warning| note(warning, now)));
    if network.warnings.is_empty() {
        lines.push(Line::colored(" no warnings since this began", DIM));
    }
    lines.resize_with(rows.saturating_sub(1), Line::default);
    let paused = if network.paused { "go on" } else { "pause" };
    let keys = format!(" q end   p {paused}   ↑ ↓ other rows");
    lines.push(Line::colored(keys, DIM));
    lines.into_iter().map(|line| line.left(columns)).collect()
}

/// How many members a terminal of so many rows shows: beside the summary, the headings, the rule and the keys, but at least one.
pub(super) fn members_in(rows: usize) -> usize {
    rows.saturating_sub(WARNINGS_MIN + 4).max(1)
}

fn summary(network: &Network) -> Line {
    let members = || network.members.iter();
    let ready = members().filter(|member| member.is_ready()).count();
    let all = network.members.len();
    let color = if ready == all { GOOD } else { BAD };
    let ready = Line::colored(format!("{ready} of {all} ready"), color);
    let paused = if network.paused { "  paused" } else { "" };
    let paused = Line::styled(paused.to_owned().reverse());
    let said = network.statuses();
    let said = said.filter_map(|status| Some((status, status.info.as_ref()?)));
    // The last word of one that has stopped stays.
    let Some((status, info)) = said.max_by_key(|(_, info)| info.epoch()) else {
        let answers = |member: &Member| {
            matches!(
                member.absence,
                Some(Absence::StandsBy(_) | Absence::Joins(_))
            )
        };
        return match members().any(answers) {
            true => Line::from_iter([Line::plain(" "), ready, paused]),
            false => Line::plain(" nobody has answered yet"),
        };
    };
    let chains = network.chains();
    if chains > 1 {
        return Line::from_iter([Line::plain(format!(" {chains} chains  ")), ready, paused]);
    }
    let chain = hex::encode(info.chain_id.get(..6).unwrap_or_default());
    let shard = match info.execution() {
        Execution::Beacon => "beacon".to_owned(),
        _ => format!("shard {}", info.shard()),
    };
    let epoch = info.epoch();
    Line::from_iter([
        Line::styled(format!(" {} ", info.chain_name).bold()),
        Line::plain(format!("{chain}  {shard}  epoch {epoch}  ")),
        ready,
        Line::plain(format!("  height {}", grouped(network.certified(status)))),
        paused,
    ])
}

/// A column: its heading, its width, and at which side its cells stand.
type Column = (&'static str, usize, fn(Line, usize) -> Line);

/// The headings, and the members from the first one that is shown.
fn table(network: &Network, width: usize) -> Vec<Line> {
    let members = || network.members.iter();
    let sizes = network.statuses().map(|status| status.peers.len() + 1);
    let size = sizes.max().unwrap_or(0);
    let named = members().map(|member| member.name.chars().count());
    let mut columns: [Column; 10] = [
        ("#", 3, Line::right),
        (
            "validator",
            named.max().unwrap_or(0).clamp(9, 30),
            Line::left,
        ),
        ("state", STATE_MIN, Line::left),
        ("certified", 11, Line::right),
        ("behind", 6, Line::right),
        ("/s", 5, Line::right),
        ("the last seconds", CURVE, Line::left),
        ("tx/s", 7, Line::right),
        ("program", 8, Line::left),
        ("sees", size.max(4), Line::left),
    ];
    let taken = |columns: &[Column]| columns.iter().map(|of| of.1 + 1).sum::<usize>() - 1;
    // Where not all fits the curve goes, and what is left over is for the state.
    if taken(&columns) > width {
        columns[6].1 = 0;
    }
    columns[2].1 += width.saturating_sub(taken(&columns));
    let line = |cells: Vec<Line>| {
        let cells = cells.into_iter().zip(&columns);
        let cells = cells.flat_map(|(cell, (_, width, fit))| [fit(cell, *width), Line::plain(" ")]);
        cells.collect()
    };
    let head = columns.map(|(heading, _, _)| Line::colored(heading, DIM));
    let most = scale(members().map(|member| &member.heights));
    let rows = members().skip(network.above);
    let rows = rows.map(|member| row(member, network, most));
    [head.into()].into_iter().chain(rows).map(line).collect()
}

fn row(member: &Member, network: &Network, most: f64) -> Vec<Line> {
    let state = match (&member.absence, &member.status) {
        (Some(Absence::Silent(_)), _) => Line::colored("does not answer", BAD),
        (Some(Absence::StandsBy(_)), _) => Line::colored("stands by", DIM),
        (Some(Absence::Joins(story)), _) => Line::colored(format!("joins: {story}"), BAD),
        (None, None) => Line::colored("is being asked", DIM),
        (None, Some(status)) if status.waits_for.is_empty() => Line::colored("ready", GOOD),
        (None, Some(status)) => Line::colored(format!("waits for {}", status.waits_for), BAD),
    };
    let name = Line::plain(&member.name);
    let Some(status) = &member.status else {
        return vec![Line::plain("-"), name, state];
    };
    let certified = status.certified_height();
    let version = status.info.as_ref().map_or("", |info| &info.build_version);
    vec![
        Line::plain(status.validator().to_string()),
        name,
        state,
        Line::plain(grouped(certified)),
        Line::plain(grouped(network.certified(status) - certified)),
        Line::plain(format!("{:.0}", member.heights.back().unwrap_or(&0.0))),
        Line::colored(curve(&member.heights, most), Color::DarkCyan),
        Line::plain(format!("{:.0}", member.transactions)),
        Line::plain(version),
        if member.absence.is_some() {
            Line::default()
        } else {
            sees(status)
        },
    ]
}

/// The rate of a whole bar in all curves, so that they can be compared: the median of their peaks, for one that catches up would
/// flatten the others.
fn scale<'a>(curves: impl Iterator<Item = &'a VecDeque<f64>>) -> f64 {
    let peaks = curves.map(|rates| rates.iter().copied().fold(0.0, f64::max));
    let mut peaks: Vec<f64> = peaks.filter(|peak| *peak > 0.0).collect();
    peaks.sort_by(f64::total_cmp);
    let median = peaks.get(peaks.len().saturating_sub(1) / 2);
    median.map_or(1.0, |peak| peak.max(1.0))
}

/// The newest rates as bars, where `most` is a whole one.
fn curve(rates: &VecDeque<f64>, most: f64) -> String {
    let newest = rates.iter().skip(rates.len().saturating_sub(CURVE));
    let bar = |rate: &f64| {
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "casts from floats saturate"
        )]
        let step = (rate / most * 8.0).ceil() as usize;
        if step == 0 {
            ' '
        } else {
            BARS[step.min(8) - 1]
        }
    };
    newest.map(bar).collect()
}

/// A mark for each member of the committee: whether its blocks come in.
fn sees(status: &GetStatusResponse) -> Line {
    let marks = status.peers.iter().map(|peer| {
        let (mark, color) = if is_up(peer) {
            ("●", GOOD)
        } else {
            ("○", BAD)
        };
        (peer.validator(), Line::colored(mark, color))
    });
    let mut marks: Vec<(u32, Line)> = marks.collect();
    marks.push((status.validator(), Line::colored("·", DIM)));
    marks.sort_by_key(|(index, _)| *index);
    marks.into_iter().map(|(_, mark)| mark).collect()
}

fn note(warning: &Warning, now: Instant) -> Line {
    let ago = now.saturating_duration_since(warning.at).as_secs();
    let ago = format!("{:>3}:{:02} ago  ", ago / 60, ago % 60);
    let color = if warning.good { GOOD } else { BAD };
    Line::from_iter([Line::colored(ago, DIM), Line::colored(&warning.text, color)])
}

#[cfg(test)]
mod tests;
