using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Torc.Storage.Directory;

/// <summary>
/// A reference to all links that point to one node of a <see cref="KeyDirectory"/>: either a run of adjacent links in a
/// branch, or the root link. Only the first link of a run has an up-to-date entry count.
/// </summary>
internal readonly ref struct LinkRun(ref ulong first, int length)
{
    private readonly ref ulong _first = ref first;

    public int Length { get; } = length;

    public Link Link => new(_first);

    public void SetCount(Link link) => _first = link.Word;

    public void SetAll(Link link) => Slice(0, Length).Fill(link.Word);

    public void SetHalves(Link left, Link right)
    {
        Slice(0, Length / 2).Fill(left.Word);
        Slice(Length / 2, Length / 2).Fill(right.Word);
    }

    private Span<ulong> Slice(int from, int length) =>
        MemoryMarshal.CreateSpan(ref Unsafe.Add(ref _first, from), length);
}
