namespace Torc.Core.Rows.Streams;

/// <summary>
/// Iterates over a stream entry's fields in their original order. Names are stored separately from values, so that
/// entries with the same field names can share them.
/// </summary>
public ref struct StreamFields
{
    private PackedParts _names, _values;

    /// <param name="names">The number of fields, followed by the length-prefixed names.</param>
    /// <param name="values">The length-prefixed values.</param>
    internal StreamFields(ReadOnlySpan<byte> names, ReadOnlySpan<byte> values)
    {
        _names = new PackedParts(names);
        _values = new PackedParts(values);
        Remaining = _names.ReadCount();
        PackedBytes = names.Length + values.Length;
    }

    /// <summary>The stored size of all names and values.</summary>
    public int PackedBytes { get; }

    /// <summary>Fields not visited yet.</summary>
    public int Remaining { get; private set; }

    public ReadOnlySpan<byte> Name { readonly get; private set; }

    public ReadOnlySpan<byte> Value { readonly get; private set; }

    public bool MoveNext()
    {
        if (Remaining == 0)
            return false;
        Remaining--;
        Name = _names.ReadBytes();
        Value = _values.ReadBytes();
        return true;
    }
}

/// <summary>A reusable buffer for the fields of a new entry.</summary>
public sealed class NewStreamFields
{
    private const int KeptBytesMax = 64 * 1024;
    private readonly ByteWriter _names = new(), _values = new();

    internal ReadOnlySpan<byte> Names => _names.Written;

    internal ReadOnlySpan<byte> Values => _values.Written;

    /// <summary>Clears the buffer, and starts an entry with the given number of fields.</summary>
    public void Begin(int count)
    {
        _names.ClearAndTrim(KeptBytesMax);
        _values.ClearAndTrim(KeptBytesMax);
        _names.WriteNumber((ulong)count);
    }

    public void Add(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        _names.WriteLengthPrefixed(name);
        _values.WriteLengthPrefixed(value);
    }
}
