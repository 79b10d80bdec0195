using Torc.Platform.Data;
using Torc.Platform.Disks;
using Torc.Platform.Settings;

namespace Torc.Tests.Platform.Data;

public sealed class LegacyDataPathTests
{
    private static readonly Dictionary<string, string> None = [];

    /// <summary>
    /// Torc's first version kept quotes and trailing comments in setting values, so <c>data = /x/db # main</c> created
    /// a directory named "db # main".
    /// </summary>
    [Fact]
    public void Data_under_a_path_misparsed_by_the_first_version_is_detected()
    {
        using var directory = new TemporaryDirectory();
        string intended = directory.File("db"), legacy = directory.File("db # main");
        SettingValues settings = Read(directory, $"data = {intended} # main");
        settings.Get(SettingTable.Data).ShouldBe(intended);
        LegacyDataPath.Check(settings);

        Directory.CreateDirectory(legacy);
        File.WriteAllText(Path.Combine(legacy, IdentityFile.FileName), "");
        string message = Should.Throw<DataDirectoryException>(() => LegacyDataPath.Check(settings)).Message;
        message.ShouldContain("line 1");
        message.ShouldEndWith($"mv -T -- '{legacy}' '{intended}'");

        Directory.Move(legacy, intended);
        LegacyDataPath.Check(settings);
    }

    private static SettingValues Read(TemporaryDirectory directory, string content)
    {
        string file = directory.File("torc.conf");
        File.WriteAllText(file, content);
        return SettingSources.Read(None, None, file);
    }
}
