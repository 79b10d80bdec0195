using System.Buffers.Text;
using Microsoft.Win32.SafeHandles;
using Torc.Base;

namespace Torc.Platform.Runtime;

/// <summary>Measures the resident memory of the process with one system call. Thread-safe.</summary>
internal static class ResidentMemory
{
    private const string PagesFile = "/proc/self/statm";
    private const int PagesFileBytesMax = 128;

    /// <summary>The file is kept open, because the process may run out of descriptors later.</summary>
    private static readonly SafeFileHandle? Pages =
        !PortableMode.IsOn && File.Exists(PagesFile) ? File.OpenHandle(PagesFile) : null;

    internal static long ReadBytes()
    {
        if (Pages is null)
            return Environment.WorkingSet;
        Span<byte> text = stackalloc byte[PagesFileBytesMax];
        text = text[..RandomAccess.Read(Pages, text, 0)];
        ReadOnlySpan<byte> secondNumber = text[(text.IndexOf((byte)' ') + 1)..];
        return Utf8Parser.TryParse(secondNumber, out long pages, out _)
            ? pages * Environment.SystemPageSize
            : Environment.WorkingSet;
    }
}
