using Torc.Commands.Arrays;
using Torc.Commands.Dumps;
using Torc.Commands.Suggestions;
using Torc.Commands.TimeSeries.Samples;
using Torc.Commands.VectorSets;
using Torc.Core.Feeds;
using Torc.Core.Rows;
using Torc.Protocols.Resp;

namespace Torc.Commands.Feeds;

/// <summary>Converts stored elements to the names and values that a feed entry shows.</summary>
internal static class FeedEntryElements
{
    public static (List<ChangedElement> Old, List<ChangedElement> Now) Of(RowKind kind, ElementDifference difference)
    {
        if (kind != RowKind.Series)
            return (Of(kind, difference.Removed), Of(kind, difference.Added));
        // Adding one sample rewrites a whole block, so drop the unchanged samples before formatting.
        List<Sample> old = SamplesIn(difference.Removed), current = SamplesIn(difference.Added);
        return ([.. old.Except(current).Select(Of)], [.. current.Except(old).Select(Of)]);
    }

    private static List<ChangedElement> Of(RowKind kind, List<ChangedElement> stored) => kind switch
    {
        RowKind.List => stored.ConvertAll(static item => new ChangedElement(DumpReader.ToDecimalBytes(item.Index), item.Name)),
        RowKind.Array => stored.ConvertAll(static element => Of(new ArrayElement(element.Name))),
        RowKind.SortedSet => stored.ConvertAll(static member => member with { Value = Digits(member.Score) }),
        RowKind.Suggestions => stored.ConvertAll(static entry => Of(new Suggestion(entry.Name))),
        RowKind.VectorSet => VectorFeedValue.Of(stored),
        _ => stored,
    };

    private static ChangedElement Of(ArrayElement element) => element.IsHead
        ? new("next"u8.ToArray(), ArrayAccess.DigitsOf(element.Next))
        : new(ArrayAccess.DigitsOf(element.Index), element.Value.ToArray());

    private static ChangedElement Of(Suggestion suggestion) => new(suggestion.Text.ToArray(), Digits(suggestion.Score));

    private static ChangedElement Of(Sample sample) => new(DumpReader.ToDecimalBytes(sample.Time), Digits(sample.Value));

    /// <summary>Decodes the samples in a time series' blocks. It skips the last element, which is the header.</summary>
    private static List<Sample> SamplesIn(List<ChangedElement> blocks)
    {
        List<Sample> samples = [];
        foreach (ChangedElement block in blocks.Where(static block => !block.IsLast))
            Check.That(new SampleBlock(block.Name).TryRead(samples));
        return samples;
    }

    private static byte[] Digits(double number)
    {
        Span<byte> text = stackalloc byte[RespDouble.TextBytesMax];
        return text[..RespDouble.Format(number, text)].ToArray();
    }
}
