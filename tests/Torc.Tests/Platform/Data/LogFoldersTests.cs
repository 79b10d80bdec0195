using Torc.Platform.Data;
using Torc.Platform.Disks;
using Torc.Storage.Copying;

namespace Torc.Tests.Platform.Data;

public sealed class LogFoldersTests
{
    [Fact]
    public void A_link_in_the_middle_of_a_path_is_resolved()
    {
        Requires.Unix();
        using var root = new TemporaryDirectory();
        Directory.CreateDirectory(root.File("real/data/shard-00"));
        Directory.CreateSymbolicLink(root.File("link"), "real");
        string path = root.File("link/data/shard-00");

        FileSystem.RealPath(path).ShouldEndWith("/real/data/shard-00");
        LogFolders.IsMountPoint(path).ShouldBeFalse();
        Should.Throw<CopyRefusedException>(() => LogFolders.IsMountPoint(root.File("missing")));
    }
}
