using System.Runtime.InteropServices;
using Torc.Platform.Runtime;

namespace Torc.Tests.Platform.Runtime;

public sealed unsafe partial class NativeHeapTrimmerTests
{
    private const int BlockBytes = 100 << 10;
    private const int Blocks = 200;

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);

    [Fact]
    public void Freed_blocks_between_blocks_in_use_leave_memory()
    {
        Requires.Linux();
        var trimmer = new NativeHeapTrimmer();
        nint[] blocks = [.. Enumerable.Range(0, 2 * Blocks).Select(static _ => Allocate())];
        nint[] freed = blocks.Where(static (_, index) => index % 2 == 0).ToArray();
        freed.Count(IsResident).ShouldBe(Blocks);
        Array.ForEach(freed, Marshal.FreeHGlobal);

        trimmer.Tick(0);

        // Other tests may reuse some of the blocks.
        SpinWait.SpinUntil(() => freed.Count(IsResident) < Blocks / 2, MaxWait).ShouldBeTrue();
        Array.ForEach(blocks.Except(freed).ToArray(), Marshal.FreeHGlobal);
    }

    private static nint Allocate()
    {
        nint block = Marshal.AllocHGlobal(BlockBytes);
        NativeMemory.Fill((void*)block, BlockBytes, 1);
        return block;
    }

    /// <summary>Looks at the page in the middle of the block. The call fails if that page has been unmapped.</summary>
    private static bool IsResident(nint block)
    {
        nint page = (block + (BlockBytes / 2)) & -Environment.SystemPageSize;
        return QueryResidence(page, 1, out byte state) == 0 && (state & 1) == 1;
    }

    [LibraryImport("libc", EntryPoint = "mincore")]
    private static partial int QueryResidence(nint address, nuint length, out byte state);
}
