//! Draws latency or goodput against load as SVG. The axis of latency is logarithmic.

use crate::table::Spread;

/// The edges of the plot, in pixels. The legend is below it.
const LEFT: f64 = 70.0;
const RIGHT: f64 = 690.0;
const TOP: f64 = 20.0;
const BOTTOM: f64 = 320.0;
/// From Okabe and Ito's palette, which colour-blind readers can tell apart.
const COLOURS: [&str; 4] = ["#0072b2", "#d55e00", "#009e73", "#cc79a7"];
/// The legend and the dashes of each of [`Point::latencies`].
const QUANTILES: [(&str, &str); 2] = [("p50", "none"), ("p99", "6 4")];

/// The measurements of one program.
pub struct Series {
    /// Its name in the legend.
    pub name: String,
    /// In the order in which they are connected.
    pub points: Vec<Point>,
}

/// The latencies under one load.
pub struct Point {
    /// Completed instances per second.
    pub rate: f64,
    /// p50 and p99 in milliseconds.
    pub latencies: [Spread; 2],
}

/// The ticks of both axes; each has at least two.
struct Axes {
    rates: Vec<f64>,
    millis: Vec<f64>,
}

/// 1, 2, 5, 10, 20 and so on, up to the first one above `value`; at least 1 and 2.
fn round_numbers(value: f64) -> Vec<f64> {
    let all = (0..9).flat_map(|power| [1, 2, 5].map(|digit| f64::from(digit * 10u32.pow(power))));
    let below = all.clone().filter(|number| *number <= value).count();
    all.take(below.max(1) + 1).collect()
}

fn last(ticks: &[f64]) -> f64 {
    ticks[ticks.len() - 1]
}

impl Axes {
    fn around(series: &[Series]) -> Axes {
        let points = || series.iter().flat_map(|series| &series.points);
        let rate = points().map(|point| point.rate).fold(1.0, f64::max);
        let millis = points().map(|point| point.latencies[1].max);
        let step = last(&round_numbers(rate / 8.0));
        let steps = 0..=(rate / step).ceil() as u32;
        Axes {
            rates: steps.map(|count| f64::from(count) * step).collect(),
            millis: round_numbers(millis.fold(1.0, f64::max)),
        }
    }

    fn x(&self, rate: f64) -> f64 {
        (LEFT + (RIGHT - LEFT) * rate / last(&self.rates)).round()
    }

    /// The axis begins at 1 ms, the resolution of the timer that starts instances.
    fn y(&self, millis: f64) -> f64 {
        (BOTTOM - (BOTTOM - TOP) * millis.max(1.0).log(last(&self.millis))).round()
    }

    fn draw(&self, svg: &mut Vec<String>) {
        for &rate in &self.rates {
            let x = self.x(rate);
            svg.push(format!("<path d='M{x} {TOP}V{BOTTOM}' stroke='#ddd'/>"));
            svg.push(text(x, BOTTOM + 18.0, "middle", &rate.to_string()));
        }
        for &millis in &self.millis {
            let y = self.y(millis);
            svg.push(format!("<path d='M{LEFT} {y}H{RIGHT}' stroke='#ddd'/>"));
            svg.push(text(LEFT - 8.0, y + 4.0, "end", &format!("{millis} ms")));
        }
        let title = "completed instances per second";
        svg.push(text(LEFT.midpoint(RIGHT), BOTTOM + 38.0, "middle", title));
    }
}

fn text(x: f64, y: f64, anchor: &str, text: &str) -> String {
    let text = text.replace('&', "&amp;").replace('<', "&lt;");
    format!("<text x='{x}' y='{y}' text-anchor='{anchor}'>{text}</text>")
}

fn legend_y(row: usize) -> f64 {
    BOTTOM + 60.0 + 20.0 * row as f64
}

fn canvas(title: &str, legend_rows: usize) -> Vec<String> {
    let (width, height) = (RIGHT + 30.0, legend_y(legend_rows));
    vec![
        format!(
            "<svg xmlns='http://www.w3.org/2000/svg' width='{width}' height='{height}' viewBox='0 0 {width} {height}' font-family='sans-serif' font-size='13'>"
        ),
        format!("<title>{title}</title>"),
        "<rect width='100%' height='100%' fill='#fff'/>".to_owned(),
    ]
}

/// Draws named curves of offered and completed load, both in multiples of the capacity.
pub fn draw_goodput(curves: &[(String, Vec<(f64, f64)>)]) -> String {
    let mut svg = canvas("Goodput against offered load", curves.len());
    let at = |offered: f64, completed: f64| {
        (
            (LEFT + (RIGHT - LEFT) * offered / 5.0).round(),
            (BOTTOM - (BOTTOM - TOP) * completed / 1.25).round(),
        )
    };
    for tick in (0..=5).map(f64::from) {
        let (x, y) = at(tick, tick / 4.0);
        svg.push(format!(
            "<path d='M{x} {TOP}V{BOTTOM}M{LEFT} {y}H{RIGHT}' stroke='#ddd'/>"
        ));
        svg.push(text(x, BOTTOM + 18.0, "middle", &tick.to_string()));
        svg.push(text(
            LEFT - 8.0,
            y + 4.0,
            "end",
            &format!("{}%", tick * 25.0),
        ));
    }
    let title = "offered load, in multiples of the capacity";
    svg.push(text(LEFT.midpoint(RIGHT), BOTTOM + 38.0, "middle", title));
    for (row, (name, points)) in curves.iter().enumerate() {
        let (colour, y) = (COLOURS[row % COLOURS.len()], legend_y(row));
        let points = points.iter().map(|point| at(point.0, point.1));
        let line = Vec::from_iter(points.map(|(x, y)| format!("{x},{y}"))).join(" ");
        svg.push(format!(
            "<path d='M{line}M{LEFT} {y}h26' fill='none' stroke='{colour}' stroke-width='2'/>"
        ));
        svg.push(text(
            LEFT + 34.0,
            y + 4.0,
            "start",
            &format!("completions, of the capacity: {name}"),
        ));
    }
    svg.join("\n") + "\n</svg>\n"
}

/// Draws lines through the medians, and a bar for each range.
pub fn draw(series: &[Series]) -> String {
    let mut svg = canvas("Latency against load", series.len());
    let axes = Axes::around(series);
    axes.draw(&mut svg);
    for (row, Series { name, points }) in series.iter().enumerate() {
        let colour = COLOURS[row % COLOURS.len()];
        for (column, (quantile, dashes)) in QUANTILES.into_iter().enumerate() {
            let mut line = Vec::new();
            for point in points {
                let Spread { min, median, max } = point.latencies[column];
                let (x, [low, y, high]) =
                    (axes.x(point.rate), [min, median, max].map(|ms| axes.y(ms)));
                svg.push(format!("<path d='M{x} {low}V{high}' stroke='{colour}'/>"));
                svg.push(format!("<circle cx='{x}' cy='{y}' r='3' fill='{colour}'/>"));
                line.push(format!("{x},{y}"));
            }
            let pen = format!(
                "fill='none' stroke='{colour}' stroke-width='2' stroke-dasharray='{dashes}'"
            );
            svg.push(format!("<polyline points='{}' {pen}/>", line.join(" ")));
            let (x, y) = (LEFT + (RIGHT - LEFT) / 2.0 * column as f64, legend_y(row));
            svg.push(format!("<path d='M{x} {y}h26' {pen}/>"));
            svg.push(text(
                x + 34.0,
                y + 4.0,
                "start",
                &format!("{quantile}, {name}"),
            ));
        }
    }
    svg.join("\n") + "\n</svg>\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn medians_lie_on_a_linear_and_a_logarithmic_axis() {
        let spread = |median| Spread {
            min: 0.0,
            median,
            max: 99.0,
        };
        let point = |rate, millis| Point {
            rate,
            latencies: [spread(millis); 2],
        };
        let svg = draw(&[Series {
            name: "a<b".to_owned(),
            points: vec![point(500.0, 1.0), point(1_000.0, 10.0)],
        }]);
        assert!(svg.contains("points='380,320 690,170'"), "{svg}");
        assert!(svg.contains(">100 ms<") && svg.contains(">p99, a&lt;b<"));
    }
}
