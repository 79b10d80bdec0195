namespace Torc.Commands.TimeSeries.Samples;

/// <summary>
/// Reads the labels of a series: alternating names and values, each prefixed with its length. No value is empty.
/// </summary>
internal ref struct Labels(ReadOnlySpan<byte> packed)
{
    public const int BytesMax = 16 << 10;

    private ByteReader _rest = new(packed);

    public ReadOnlySpan<byte> Name { get; private set; }

    public ReadOnlySpan<byte> Value { get; private set; }

    public readonly bool IsAtEnd => _rest.IsFullyRead;

    /// <summary>Returns a label's value, or an empty span if the label is missing.</summary>
    public static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> packed, scoped ReadOnlySpan<byte> name)
    {
        for (var labels = new Labels(packed); labels.MoveNext();)
        {
            if (labels.Name.SequenceEqual(name))
                return labels.Value;
        }
        return default;
    }

    public static List<(byte[] Name, byte[] Value)> ToList(ReadOnlySpan<byte> packed)
    {
        List<(byte[], byte[])> all = [];
        for (var labels = new Labels(packed); labels.MoveNext();)
            all.Add((labels.Name.ToArray(), labels.Value.ToArray()));
        return all;
    }

    public bool MoveNext()
    {
        if (_rest.Remaining == 0)
            return false;
        Name = Varint.ReadBytes(ref _rest);
        Value = Varint.ReadBytes(ref _rest);
        return !_rest.Failed;
    }
}
