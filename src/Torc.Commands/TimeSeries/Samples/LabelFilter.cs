namespace Torc.Commands.TimeSeries.Samples;

/// <summary>
/// A condition on a series' labels: <c>name=value</c>, <c>name=(one,other)</c>, or <c>name=</c> for a missing label.
/// Each form can be negated with <c>!=</c>.
/// </summary>
/// <param name="Values">The values to match. An empty value matches a missing label.</param>
internal sealed record LabelFilter(byte[] Name, bool IsNegated, List<byte[]> Values)
{
    /// <summary>
    /// Whether the filter requires the label to have specific values. A query needs at least one such filter.
    /// </summary>
    public bool IsMatcher => !IsNegated && Values.TrueForAll(static value => value.Length > 0);

    /// <summary>Returns null if the text is not a valid filter.</summary>
    public static LabelFilter? Parse(ReadOnlySpan<byte> text)
    {
        int sign = text.IndexOf((byte)'=');
        bool isNegated = sign > 0 && text[sign - 1] == '!';
        if (sign < (isNegated ? 2 : 1))
            return null;
        ReadOnlySpan<byte> value = text[(sign + 1)..];
        List<byte[]>? values = value is not [(byte)'(', ..] ? [Unquoted(value)] : value is [_, .. var list, (byte)')'] ? Split(list) : null;
        return values is null ? null : new LabelFilter(text[..(isNegated ? sign - 1 : sign)].ToArray(), isNegated, values);
    }

    public bool Accepts(ReadOnlySpan<byte> labels)
    {
        ReadOnlySpan<byte> actual = Labels.Find(labels, Name);
        foreach (byte[] value in Values)
        {
            if (actual.SequenceEqual(value))
                return !IsNegated;
        }
        return IsNegated;
    }

    private static byte[] Unquoted(ReadOnlySpan<byte> value) => (value is [(byte)'"', .. var inner, (byte)'"'] ? inner : value).ToArray();

    private static List<byte[]> Split(ReadOnlySpan<byte> list)
    {
        List<byte[]> values = [];
        bool isQuoted = false;
        for (int start = 0, end = 0; end <= list.Length; end++)
        {
            isQuoted ^= end < list.Length && list[end] == '"';
            if (end < list.Length && (isQuoted || list[end] != ','))
                continue;
            if (end > start)
                values.Add(Unquoted(list[start..end]));
            start = end + 1;
        }
        return values;
    }
}
