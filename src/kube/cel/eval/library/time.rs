//! Timestamps and durations.

use jiff::civil::DateTime;
use jiff::tz::Offset;
use kube_api::cron::Zone;

use crate::error::{Error, fail};
use crate::eval::{EvalResult, Evaluator};
use crate::value::Value::{self, Duration, Int, Timestamp};

/// The cost of loading a time zone.
const ZONE_COST: usize = 100;

pub(crate) fn call(evaluator: &mut Evaluator, name: &str, args: &[Value]) -> EvalResult {
    let local = match args {
        [Duration(nanos)] => {
            return Ok(Int(match name {
                "getHours" => nanos / 3_600_000_000_000,
                "getMinutes" => nanos / 60_000_000_000,
                "getSeconds" => nanos / 1_000_000_000,
                "getMilliseconds" => nanos / 1_000_000,
                _ => return Err(Error::NoOverload),
            }));
        }
        [Timestamp(time)] => Offset::UTC.to_datetime(*time),
        [Timestamp(time), Value::String(zone)] => {
            evaluator.charge(ZONE_COST)?;
            let unknown = || fail(format!("unknown time zone {zone}"));
            in_zone(*time, zone).map_or_else(unknown, Ok)?
        }
        _ => return Err(Error::NoOverload),
    };
    let part: i16 = match name {
        "getFullYear" => local.year(),
        "getMonth" => (local.month() - 1).into(),
        "getDayOfYear" => local.day_of_year() - 1,
        "getDayOfMonth" => (local.day() - 1).into(),
        "getDate" => local.day().into(),
        "getDayOfWeek" => local.weekday().to_sunday_zero_offset().into(),
        "getHours" => local.hour().into(),
        "getMinutes" => local.minute().into(),
        "getSeconds" => local.second().into(),
        "getMilliseconds" => local.millisecond(),
        _ => return Err(Error::NoOverload),
    };
    Ok(Int(part.into()))
}

/// `zone` is a name, or an offset such as `-08:00`.
fn in_zone(time: jiff::Timestamp, zone: &str) -> Option<DateTime> {
    let Some((hours, minutes)) = zone.split_once(':') else {
        let text = Zone::from_name(zone)?.rfc3339(time.as_second());
        let local: DateTime = text.get(..19)?.parse().ok()?;
        let nanos = time.subsec_nanosecond().max(0);
        return local.with().subsec_nanosecond(nanos).build().ok();
    };
    let sign = if hours.starts_with('-') { -60 } else { 60 };
    let hours = i32::from(hours.parse::<i8>().ok()?).abs();
    let seconds = sign * (hours * 60 + i32::from(minutes.parse::<u8>().ok()?));
    Some(Offset::from_seconds(seconds).ok()?.to_datetime(time))
}

/// The time that many nanoseconds after the Unix epoch.
pub(crate) fn at(nanos: i128) -> EvalResult {
    const YEAR_ONE_SECONDS: i128 = -62_135_596_800;
    let range = YEAR_ONE_SECONDS * 1_000_000_000..=jiff::Timestamp::MAX.as_nanosecond();
    let time = range
        .contains(&nanos)
        .then(|| jiff::Timestamp::from_nanosecond(nanos).ok());
    time.flatten()
        .map_or_else(|| fail("timestamp overflow"), |time| Ok(Timestamp(time)))
}

/// `a + sign * b`.
pub(crate) fn add(a: &Value, b: &Value, sign: i128) -> EvalResult {
    let nanos = match (a, b, sign) {
        (Duration(a), Duration(b), _) => i128::from(*a) + sign * i128::from(*b),
        (Timestamp(a), Timestamp(b), -1) => a.as_nanosecond() - b.as_nanosecond(),
        (Timestamp(time), Duration(nanos), _) | (Duration(nanos), Timestamp(time), 1) => {
            return at(time.as_nanosecond() + sign * i128::from(*nanos));
        }
        _ => return Err(Error::NoOverload),
    };
    let nanos = nanos.try_into().or_else(|_| fail("integer overflow"))?;
    Ok(Duration(nanos))
}
