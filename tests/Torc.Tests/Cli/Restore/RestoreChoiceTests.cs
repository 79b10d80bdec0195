using Torc.Cli.Restore;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;
using Torc.Platform.Settings;

namespace Torc.Tests.Cli.Restore;

/// <summary>
/// Tests how a restore parses its point in time, checks value sizes, and computes the checksums that verify the
/// restored data.
/// </summary>
public sealed class RestoreChoiceTests
{
    private const long PointInTimeMs = 1_798_264_800_000;

    [Theory]
    [InlineData("2026-12-26T06:00:00.250Z", 250)]
    [InlineData("2026-12-26T06:00:00Z", 0)]
    [InlineData("2026-12-26 07:00+01:00", 0)]
    [InlineData("2026-12-26T01:00:01-05:00", 1_000)]
    [InlineData("20261226T060000.007Z", 7)]
    [InlineData("1798264800001", 1)]
    public void A_point_in_time_is_a_timestamp_with_a_time_zone_or_Unix_milliseconds(string text, int ms) => BackupChoice.Of(null, null, text).TimeMs.ShouldBe(PointInTimeMs + ms);

    [Theory]
    [InlineData("2026-12-26T06:00:00")]
    [InlineData("2026-12-26")]
    [InlineData("1798264800")]
    [InlineData("99999999999999999")]
    [InlineData("yesterday")]
    public void An_ambiguous_or_malformed_point_in_time_is_refused(string text) => Should.Throw<SettingException>(() =>
        BackupChoice.Of(null, null, text)).Message.ShouldContain("Use 2026-12-26T06:00:00.250Z or");

    [Theory]
    [InlineData(RowKind.Json, 1_000, null)]
    [InlineData(RowKind.Json, 5_000, "segment-bytes")]
    [InlineData(RowKind.String, 5_000, null)]
    [InlineData(RowKind.String, 30_000, "client-query-buffer-limit")]
    [InlineData(RowKind.String, 50_000, "segment-bytes")]
    [InlineData(RowKind.List, 1_000, "malformed")]
    public void Values_that_the_cluster_would_refuse_are_detected_in_advance(RowKind kind, int bytes, string? expected)
    {
        var value = new SavedValue([1], new ValueHead(kind, 0), [(byte)'"', .. Enumerable.Repeat((byte)'x', bytes), (byte)'"']);
        string? reason = new ValueLimits(RecordBytes: 4_096, ChunkedBytesMax: 40_000, CommandBytes: 20_000).WhyRefused(value);
        (expected is null ? reason is null : reason?.Contains(expected, StringComparison.Ordinal) == true).ShouldBeTrue(reason);
    }

    /// <summary>
    /// Keys keep expiring during a restore, so verification covers only the keys that outlive a future cutoff time, the
    /// horizon.
    /// </summary>
    [Fact]
    public void The_expected_checksum_covers_the_keys_that_expire_after_the_horizon()
    {
        var expected = new ExpectedChecksums(partitions: 1, PointInTimeMs);
        long[] expiries = [PointInTimeMs - 5, PointInTimeMs + 1_000, PointInTimeMs + 1_001, PointInTimeMs + 8_000, PointInTimeMs + 8_001, PointInTimeMs + 86_400_000, long.MaxValue - 1, 0];
        SavedValue[] values = [.. expiries.Select(static (expiry, key) => new SavedValue([(byte)key], new ValueHead(RowKind.String, expiry), [1]))];
        Array.ForEach(values, value => expected.Add(0, value));

        foreach (long wallMs in (long[])[PointInTimeMs, PointInTimeMs + 1_001, PointInTimeMs + 5_000, PointInTimeMs + 8_001, PointInTimeMs + 100_000_000])
        {
            long horizonMs = expected.HorizonFrom(wallMs);
            IEnumerable<SavedValue> unexpired = values.Where(value => value.Head.ExpiryMs == 0 || value.Head.ExpiryMs > horizonMs);
            horizonMs.ShouldBeInRange(wallMs, wallMs + (wallMs - PointInTimeMs) + 1_000);
            expected.Of(0, 0, horizonMs).ShouldBe(unexpired.Aggregate(
                default(ContentRoot),
                static (sum, value) => sum + ContentRoot.Of(value.Key, value.Head, value.Bytes)));
        }
    }
}
