using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Keys;

/// <summary>The keys that a call of KEYS or SCAN asks for. A null pattern, kind or slot accepts any.</summary>
internal readonly record struct KeyFilter(GlobPattern? Pattern, int? Kind, int? Slot = null)
{
    public bool Accepts(ReadOnlySpan<byte> key, RowKind kind) =>
        kind != RowKind.None && (Kind is null || Kind == (int)kind.VisibleKind()) && AcceptsName(key);

    public bool AcceptsName(ReadOnlySpan<byte> key) =>
        (Slot is null || Slot == Slots.Of(key)) && (Pattern is null || Pattern.Matches(key));
}
