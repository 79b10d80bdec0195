using System.Runtime.InteropServices;
using Torc.Base;

namespace Torc.Storage.Memory;

/// <summary>
/// A zero-filled buffer outside the managed heap, for large temporary data. Disposing it frees the memory immediately,
/// whereas the large object heap returns memory to the OS late or never.
/// </summary>
internal sealed unsafe class NativeBuffer : IDisposable
{
    private byte* _start;

    /// <summary>Allocates the buffer, or throws <see cref="InsufficientMemoryException"/>.</summary>
    public NativeBuffer(long bytes)
    {
        Check.That(bytes >= 0);
        Length = bytes;
        _start = IsMapped ? MemoryMap.Map(bytes, NativeArena.HugePageBytes) : (byte*)NativeMemory.AllocZeroed((nuint)Math.Max(bytes, 1));
        if (_start == null)
            throw new InsufficientMemoryException($"Cannot allocate {bytes} bytes: the system is out of memory.");
        NativeMemoryCounter.Add(bytes);
    }

    public long Length { get; }

    /// <summary>The contents, valid until disposal. The length must be at most <see cref="int.MaxValue"/>.</summary>
    public Span<byte> Span
    {
        get
        {
            Check.That(_start != null);
            return new Span<byte>(_start, checked((int)Length));
        }
    }

    public byte* Pointer => _start;

    // Small buffers use the C allocator, because they would exhaust the process's limit on memory mappings.
    private bool IsMapped => Length >= NativeArena.HugePageBytes;

    public void Dispose()
    {
        if (_start == null)
            return;
        if (IsMapped)
            MemoryMap.Unmap(_start, Length);
        else
            NativeMemory.Free(_start);
        _start = null;
        NativeMemoryCounter.Add(-Length);
    }
}
