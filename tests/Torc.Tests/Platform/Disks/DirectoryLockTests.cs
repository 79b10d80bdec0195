using Torc.Base;
using Torc.Platform.Disks;

namespace Torc.Tests.Platform.Disks;

public sealed class DirectoryLockTests
{
    [Fact]
    public void A_held_lock_reports_its_process_id_and_can_be_taken_after_release()
    {
        using var directory = new TemporaryDirectory();
        DirectoryLock? first = DirectoryLock.TryTake(directory.Path, out _);
        first.ShouldNotBeNull();
        DirectoryLock.TryTake(directory.Path, out int holder).ShouldBeNull();
        holder.ShouldBe(PortableMode.IsOn ? 0 : Environment.ProcessId);
        first.Dispose();
        using DirectoryLock? second = DirectoryLock.TryTake(directory.Path, out _);
        second.ShouldNotBeNull();
    }
}
