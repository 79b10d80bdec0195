namespace Torc.Core.Cells.Large;

/// <summary>What a <see cref="Branch"/> holds: a page, or another branch.</summary>
internal abstract class TreePart
{
    /// <summary>How much to prefetch for all fields of a page or a branch, which may span two cache lines.</summary>
    public const int ObjectBytes = 128;

    public Branch? Parent { get; set; }

    /// <summary>Its place in the parent.</summary>
    public int At { get; set; }
}

/// <summary>
/// Some neighbouring elements of a large collection, packed as <see cref="ElementReader"/> draws them. It is changed in place. Its memory is the collector's: pages live long and hold no
/// references, so they cost it next to nothing, and a collection that is dropped needs no visit to each.
/// </summary>
internal sealed class Page(int id) : TreePart
{
    /// <summary>A page that gets longer is divided, unless it is one element.</summary>
    public const int BytesMax = 1024;

    private const int RoomUnitBytes = 128;

    private byte[] _room = [];
    private bool _isFrozen;

    /// <summary>What the <see cref="NameIndex"/> calls it.</summary>
    public int Id { get; } = id;

    /// <summary>Of elements.</summary>
    public int Count { get; private set; }

    public int Length { get; private set; }

    public int RoomBytes => _room.Length;

    public ReadOnlySpan<byte> Packed => _room.AsSpan(0, Length);

    /// <summary>Loads all its bytes at once, because a search would wait for one cache line after another.</summary>
    public void Prefetch() => CpuCache.Prefetch(_room, Math.Min(Length, BytesMax));

    /// <summary>Its bytes, which stay as they are: the next change moves the page.</summary>
    public ReadOnlyMemory<byte> Freeze()
    {
        _isFrozen = true;
        return _room.AsMemory(0, Length);
    }

    /// <summary>Allows changes in place again, because no snapshot refers to the bytes.</summary>
    public void Thaw() => _isFrozen = false;

    /// <summary>Puts whole elements in the place of others.</summary>
    public void Replace(int at, int removedBytes, int removedCount, scoped ReadOnlySpan<byte> added, int addedCount)
    {
        int length = Length - removedBytes + added.Length;
        ReadOnlySpan<byte> rest = Packed[(at + removedBytes)..];
        if (length > _room.Length || _isFrozen)
        {
            byte[] larger = new byte[(length + RoomUnitBytes - 1) & -RoomUnitBytes];
            _room.AsSpan(0, at).CopyTo(larger);
            rest.CopyTo(larger.AsSpan(at + added.Length));
            (_room, _isFrozen) = (larger, false);
        }
        else if (length != Length)
        {
            rest.CopyTo(_room.AsSpan(at + added.Length));
        }
        added.CopyTo(_room.AsSpan(at));
        Length = length;
        Count += addedCount - removedCount;
    }
}
