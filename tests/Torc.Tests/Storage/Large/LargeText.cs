using System.Diagnostics.CodeAnalysis;
using Torc.Base;
using Torc.Storage.Large;

namespace Torc.Tests.Storage.Large;

/// <summary>
/// A minimal <see cref="ILargeRow"/> for tests. It keeps the row in a byte array outside the log, and updates it by
/// applying deltas.
/// </summary>
internal sealed class LargeText(byte[] bytes) : ILargeRow
{
    private const int SummaryBytes = 5;

    private byte[] _bytes = bytes;

    public int Length => _bytes.Length;

    public long MemoryBytes => _bytes.Length;

    public ReadOnlySpan<byte> Summary => _bytes.AsSpan(0, SummaryBytes);

    public void CopyTo(Span<byte> to) => _bytes.CopyTo(to);

    public void TrimBuffers()
    {
        // There is no read cache to release.
    }

    public bool CanApply(Unsigned128 version, ReadOnlySpan<byte> difference) => TryApplyDelta(difference, out _);

    public void Apply(ReadOnlySpan<byte> difference)
    {
        TryApplyDelta(difference, out byte[] updated).ShouldBeTrue();
        _bytes = updated;
    }

    private bool TryApplyDelta(ReadOnlySpan<byte> difference, out byte[] updated)
    {
        using var next = new ByteWriter();
        bool fits = Difference.TryApply(_bytes, difference, next);
        updated = next.Written.ToArray();
        return fits;
    }

    public sealed class Maker : ILargeRowFactory
    {
        public int BytesMin => 120;

        public bool Supports(byte keyspace) => true;

        public bool TryCreate(Unsigned128 version, ReadOnlySpan<byte> row, [NotNullWhen(true)] out ILargeRow? large)
        {
            large = new LargeText(row.ToArray());
            return true;
        }
    }
}
