using Torc.Node.Replication.Paging;
using Torc.Platform.Metrics;

namespace Torc.Services.Monitoring;

/// <summary>The metrics of paged values: large collections whose pages are loaded from disk on demand.</summary>
internal static class PagingMetrics
{
    internal static void Write(PrometheusWriter to, PagingFigures paging)
    {
        to.WriteMetric("torc_paged_bytes", MetricType.Gauge,
            "Bytes of paged values on disk, including replaced pages that have not been deleted yet.",
            paging.StoredBytes);
        to.WriteMetric("torc_page_cache_bytes", MetricType.Gauge, "Memory used by the page cache.", paging.CacheBytes);
        to.WriteMetric("torc_page_cache_hits_total", MetricType.Counter, "Pages of elements that were found in memory.",
            paging.CacheHits);
        to.WriteMetric("torc_page_cache_misses_total", MetricType.Counter,
            "Pages of elements that were read from the log.", paging.CacheMisses);
        to.WriteMetric("torc_page_faults_total", MetricType.Counter,
            "Times that a command or background work had to wait for a page from disk.", paging.Faults);
        to.WriteMetric("torc_paged_written_bytes_total", MetricType.Counter, "Bytes of pages that checkpoints have written.",
            paging.WrittenBytes);
        to.WriteMetric("torc_paged_edited_bytes_total", MetricType.Counter, "Bytes of the changes made to paged values.",
            paging.EditedBytes);
    }
}
