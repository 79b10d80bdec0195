using Torc.Cli.Terminal;

namespace Torc.Tests.Cli.Terminal;

/// <summary>The commands that torc suggests in its output must work when pasted, however torc was started.</summary>
public sealed class SelfInvocationTests : IDisposable
{
    private readonly DirectoryInfo _checkout = Directory.CreateTempSubdirectory("torc-checkout-");

    [Fact]
    public void A_build_in_a_source_checkout_suggests_the_torc_script_in_the_checkout_root()
    {
        Requires.Unix();
        string root = _checkout.FullName, build = $"{root}/src/Torc.Server/bin/Release/net10.0/";
        string[] start = [$"{build}torc"];
        SelfInvocation.Find(build, root, start).ShouldBe($"{build}torc", "there is no script");
        File.WriteAllText(Path.Combine(root, "torc"), "");
        SelfInvocation.Find(build, root, start).ShouldBe("./torc");
        SelfInvocation.Find(build, $"{root}/src", start).ShouldBe("../torc");
        SelfInvocation.Find(build, "/", start).ShouldBe($"{root[1..]}/torc");
        SelfInvocation.Find(build, "/somewhere/else", start).ShouldBe($"{root}/torc");
    }

    [Theory]
    [InlineData("torc", "torc")]
    [InlineData("./out/torc", "./out/torc")]
    [InlineData("dotnet|out/torc.dll", "dotnet out/torc.dll")]
    [InlineData("/my tools/torc", "'/my tools/torc'")]
    public void An_installed_build_suggests_the_command_that_started_it(string start, string typed)
    {
        Requires.Unix();
        SelfInvocation.Find("/opt/torc/", "/home/ada", start.Split('|')).ShouldBe(typed);
    }

    public void Dispose() => _checkout.Delete(recursive: true);
}
