using System.Diagnostics.Metrics;
using Torc.Platform.Metrics;

namespace Torc.Services.Telemetry;

/// <summary>
/// Publishes every metric of <c>/metrics</c> as a .NET instrument with the same name, so that there is no second list
/// to maintain. The first instrument is a dummy whose callback collects the samples once per export, and creates
/// instruments for new metrics.
/// </summary>
/// <remarks>
/// .NET has no instrument for a pre-aggregated histogram, so <c>_bucket</c>, <c>_sum</c> and <c>_count</c> are exported
/// as sums. They are not marked as monotonic, because a Prometheus receiver would then append <c>_total</c> to their
/// names.
/// </remarks>
internal sealed class MetricBridge
{
    private readonly Meter _meter;
    private readonly Action<PrometheusWriter> _write;
    private readonly HashSet<string> _registered = [];
    private ILookup<string, MetricSample> _samples = Enumerable.Empty<MetricSample>().ToLookup(static sample => sample.Name);

    internal MetricBridge(Meter meter, Action<PrometheusWriter> write)
    {
        (_meter, _write) = (meter, write);
        meter.CreateObservableGauge("torc_page", Refresh);
    }

    private IEnumerable<Measurement<double>> Refresh()
    {
        var samples = new List<MetricSample>();
        _write(new PrometheusWriter { OnSample = samples.Add });
        _samples = samples.ToLookup(static sample => sample.Name);
        foreach (MetricSample first in samples.Where(sample => _registered.Add(sample.Name)))
            Register(first);
        return [];
    }

    private void Register(MetricSample first)
    {
        _ = first.Type switch
        {
            MetricType.Counter => _meter.CreateObservableCounter(first.Name, Observe, description: first.Help),
            MetricType.Gauge => _meter.CreateObservableGauge(first.Name, Observe, description: first.Help),
            _ => (Instrument)_meter.CreateObservableUpDownCounter(first.Name, Observe, description: first.Help),
        };

        IEnumerable<Measurement<double>> Observe() => _samples[first.Name].Select(static sample =>
            new Measurement<double>(sample.Value, sample.Labels.Select(static label => new KeyValuePair<string, object?>(label.Label, label.Value))));
    }
}
