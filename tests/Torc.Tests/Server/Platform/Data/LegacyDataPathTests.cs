using Torc.Server.Platform.Data;
using Torc.Server.Platform.Disks;
using Torc.Server.Platform.Settings;

namespace Torc.Tests.Server.Platform.Data;

public sealed class LegacyDataPathTests
{
    private static readonly Dictionary<string, string> None = [];

    /// <summary>
    /// Torc's first version kept quotes and trailing comments in setting values, so <c>data = /x/db # main</c> created
    /// a directory named "db # main".
    /// </summary>
    [Fact]
    public void Data_at_the_place_that_the_first_version_read_is_not_left_behind()
    {
        using var directory = new TemporaryDirectory();
        string meant = directory.File("db"), made = directory.File("db # main");
        SettingValues settings = Read(directory, $"data = {meant} # main");
        settings.Get(SettingTable.Data).ShouldBe(meant);
        LegacyDataPath.Check(settings);

        Directory.CreateDirectory(made);
        File.WriteAllText(Path.Combine(made, IdentityFile.FileName), "");
        string message = Should.Throw<DataDirectoryException>(() => LegacyDataPath.Check(settings)).Message;
        message.ShouldContain("line 1");
        message.ShouldEndWith($"mv -T -- '{made}' '{meant}'");

        Directory.Move(made, meant);
        LegacyDataPath.Check(settings);
    }

    private static SettingValues Read(TemporaryDirectory directory, string content)
    {
        string file = directory.File("torc.conf");
        File.WriteAllText(file, content);
        return SettingSources.Read(None, None, file);
    }
}
