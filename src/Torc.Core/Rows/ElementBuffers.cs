using System.Numerics;
using Torc.Core.Rows.Large;

namespace Torc.Core.Rows;

/// <summary>
/// Locates one element of a collection. A non-negative offset refers to the original packed bytes. A negative offset is
/// the bitwise complement of an offset into <see cref="ElementBuffers.Added"/>.
/// </summary>
internal struct Element
{
    /// <summary>The element's range in the original packed bytes. End is 0 if the element is new or modified.</summary>
    public int Start, End;

    /// <summary>The range of the name. NameLength is -1 if the element was removed.</summary>
    public int NameStart, NameLength;

    public int ValueStart, ValueLength;

    public double Score;

    public long ExpiryMs;

    /// <summary>
    /// In a large row, the element's <see cref="FoundElement.Location"/>. For a new element, this is instead the number of
    /// content bytes after the insertion point.
    /// </summary>
    public long OldLocation;

    /// <summary>The element's original length in a large row, or 0 if it is new.</summary>
    public int OldLength;
}

/// <summary>The pooled buffers of an <see cref="ElementTable"/>.</summary>
internal sealed class ElementBuffers
{
    /// <summary>Buffers that have grown beyond these sizes are not kept for reuse.</summary>
    private const int KeptElementsMax = 4_096;
    private const int KeptBytesMax = 64 * 1024;
    private int[] _index = [];

    public Element[] Elements { get; private set; } = new Element[64];

    /// <summary>The names and values that are not in the original packed bytes.</summary>
    public ByteWriter Added { get; } = new();

    /// <summary>The locations of the elements that were removed from a large row.</summary>
    public HashSet<long> Removed { get; } = [];

    /// <summary>The replacements to make in a large row. Their new elements are in <see cref="Packed"/>.</summary>
    public List<Splice> Splices { get; } = [];

    public ByteWriter Packed { get; } = new();

    public DeadlineList Deadlines { get; } = new();

    public void Reserve(int count)
    {
        if (count <= Elements.Length)
            return;
        Element[] larger = new Element[Math.Max(count, Elements.Length * 2)];
        Elements.CopyTo(larger, 0);
        Elements = larger;
    }

    /// <summary>Returns an empty hash table whose size is the given slot count, rounded up to a power of two.</summary>
    public int[] IndexFor(int slots)
    {
        int size = (int)BitOperations.RoundUpToPowerOf2((uint)slots);
        if (_index.Length == size)
            Array.Clear(_index);
        else
            _index = new int[size];
        return _index;
    }

    public void Clear()
    {
        Added.ClearAndTrim(KeptBytesMax);
        Packed.ClearAndTrim(KeptBytesMax);
        Removed.Clear();
        Splices.Clear();
        if (!Deadlines.IsEmpty)
            Deadlines.Clear();
        if (Elements.Length > KeptElementsMax)
            (Elements, _index) = (new Element[64], []);
    }
}
