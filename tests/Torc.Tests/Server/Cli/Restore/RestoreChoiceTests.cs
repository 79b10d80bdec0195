using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Cells;
using Torc.Server.Cli.Restore;
using Torc.Server.Platform.Settings;

namespace Torc.Tests.Server.Cli.Restore;

/// <summary>
/// Tests how a restore parses its point in time, checks value sizes, and computes the checksums that verify the
/// restored data.
/// </summary>
public sealed class RestoreChoiceTests
{
    private const long MomentMs = 1_798_264_800_000;

    [Theory]
    [InlineData("2026-12-26T06:00:00.250Z", 250)]
    [InlineData("2026-12-26T06:00:00Z", 0)]
    [InlineData("2026-12-26 07:00+01:00", 0)]
    [InlineData("2026-12-26T01:00:01-05:00", 1_000)]
    [InlineData("20261226T060000.007Z", 7)]
    [InlineData("1798264800001", 1)]
    public void A_moment_is_a_time_with_its_zone(string text, int ms) => BackupChoice.Of(null, null, text).MomentMs.ShouldBe(MomentMs + ms);

    [Theory]
    [InlineData("2026-12-26T06:00:00")]
    [InlineData("2026-12-26")]
    [InlineData("1798264800")]
    [InlineData("99999999999999999")]
    [InlineData("yesterday")]
    public void Anything_else_is_refused(string text) => Should.Throw<SettingException>(() =>
        BackupChoice.Of(null, null, text)).Message.ShouldContain("Use a time such as");

    [Theory]
    [InlineData(RowKind.Json, 1_000, null)]
    [InlineData(RowKind.Json, 5_000, "segment-bytes")]
    [InlineData(RowKind.String, 5_000, null)]
    [InlineData(RowKind.String, 30_000, "client-query-buffer-limit")]
    [InlineData(RowKind.String, 50_000, "segment-bytes")]
    [InlineData(RowKind.List, 1_000, "malformed")]
    public void What_the_cluster_would_refuse_is_known_before(RowKind kind, int bytes, string? said)
    {
        var value = new SavedValue([1], new ValueHead(kind, 0), [(byte)'"', .. Enumerable.Repeat((byte)'x', bytes), (byte)'"']);
        string? why = new ValueLimits(RecordBytes: 4_096, PartedBytes: 40_000, CommandBytes: 20_000).WhyRefused(value);
        (said is null ? why is null : why?.Contains(said, StringComparison.Ordinal) == true).ShouldBeTrue(why);
    }

    /// <summary>
    /// Keys keep expiring during a restore, so verification covers only the keys that outlive a future cutoff time, the
    /// horizon.
    /// </summary>
    [Fact]
    public void At_each_horizon_the_keys_are_expected_that_last_beyond_it()
    {
        var expected = new ExpectedRoots(partitions: 1, MomentMs);
        long[] deadlines = [MomentMs - 5, MomentMs + 1_000, MomentMs + 1_001, MomentMs + 8_000, MomentMs + 8_001, MomentMs + 86_400_000, long.MaxValue - 1, 0];
        SavedValue[] values = [.. deadlines.Select(static (deadline, key) => new SavedValue([(byte)key], new ValueHead(RowKind.String, deadline), [1]))];
        Array.ForEach(values, value => expected.Add(0, value));

        foreach (long wallMs in (long[])[MomentMs, MomentMs + 1_001, MomentMs + 5_000, MomentMs + 8_001, MomentMs + 100_000_000])
        {
            long horizonMs = expected.HorizonFrom(wallMs);
            IEnumerable<SavedValue> lasting = values.Where(value => value.Head.DeadlineMs == 0 || value.Head.DeadlineMs > horizonMs);
            horizonMs.ShouldBeInRange(wallMs, wallMs + (wallMs - MomentMs) + 1_000);
            expected.Of(0, 0, horizonMs).ShouldBe(lasting.Aggregate(
                default(ContentRoot),
                static (sum, value) => sum + ContentRoot.Of(value.Key, value.Head, value.Bytes)));
        }
    }
}
