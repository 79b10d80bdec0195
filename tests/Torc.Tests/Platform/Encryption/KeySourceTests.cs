using Torc.Platform.Encryption;
using Torc.Platform.Settings;

namespace Torc.Tests.Platform.Encryption;

public sealed class KeySourceTests : IDisposable
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(1);
    private static readonly string Key = TestKeys.Text(0xab);
    private readonly TemporaryDirectory _temporary = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public void The_first_key_is_current_and_keys_may_be_base64_or_hex()
    {
        Requires.Unix();
        string file = _temporary.File("keys");
        File.WriteAllText(file, $"# since May\r\n {Convert.ToBase64String(Convert.FromHexString(Key))}\r\n\r\n{TestKeys.Text(0xcd).ToUpperInvariant()}");
        foreach (KeyRing keys in (KeyRing[])[
            KeySource.FromFile(file, "setting"),
            KeySource.FromCommand($"cat '{file}'; echo chatter >&2", "setting", MaxWait)])
        {
            keys.Current!.Id.ShouldBe(TestKeys.Id(0xab));
            keys.Ids.ShouldBe([TestKeys.Id(0xab), TestKeys.Id(0xcd)]);
        }
    }

    [Fact]
    public void A_comment_does_not_hide_the_current_key()
    {
        string previous = TestKeys.Text(0xcd);
        KeyRing.Parse($"# current\r{Key}\n{previous}", "keys").Current!.Id.ShouldBe(TestKeys.Id(0xab));
        Should.Throw<SettingException>(() => KeyRing.Parse($"# current\u2028{Key}\n{previous}", "keys"))
            .Message.ShouldContain("line 1 of keys: the comment contains U+2028");
    }

    [Theory]
    [InlineData("true", "the output of setting contains no key")]
    [InlineData("echo; echo KEY0", "line 2 of the output of setting is not a key")]
    [InlineData("echo KEY | cut -c3-", "line 1 of the output of setting is not a key")]
    [InlineData("echo KEY; echo none", "line 2 of the output of setting is not a key")]
    [InlineData("echo KEY; echo the vault is sealed >&2; exit 3", "setting exited with status 3 and printed 'the vault is sealed'")]
    [InlineData("echo no such key: KEY >&2; false", "printed 'no such key: ...'")]
    [InlineData("read answer", "exited with status 1")]
    [InlineData("yes KEY | head -n 20000", "has more than 65536 characters")]
    public void A_failing_key_command_gives_a_one_line_error_without_key_material(string command, string cause)
    {
        Requires.Unix();
        string message = Should.Throw<SettingException>(() => KeySource.FromCommand(command.Replace("KEY", Key), "setting", MaxWait)).Message;
        message.ShouldContain(cause);
        message.ShouldNotContain("abababab");
        message.ShouldNotContain('\n');
    }

    [Theory]
    [InlineData("exit 7", true)]
    [InlineData("/nowhere/get-key", false)]
    [InlineData("echo nonsense", false)]
    public void Only_a_command_that_ran_and_failed_is_a_transient_error(string command, bool isTransient)
    {
        Requires.Unix();
        Should.Throw<SettingException>(() => KeySource.FromCommand(command, "setting", MaxWait))
            .IsTransient.ShouldBe(isTransient);
    }

    [Fact]
    public void A_command_that_hangs_times_out()
    {
        Requires.Unix();
        Should.Throw<SettingException>(
            () => KeySource.FromCommand("sleep 100", "setting", TimeSpan.FromMilliseconds(50)))
            .Message.ShouldContain("did not finish");
    }

    [Fact]
    public void The_error_for_an_unreadable_file_shows_its_path_unless_the_path_is_a_key()
    {
        Should.Throw<SettingException>(() => KeySource.FromFile(_temporary.File("keys"), "setting"))
            .Message.ShouldContain($"the file {_temporary.File("keys")} does not exist");
        Should.Throw<SettingException>(() => KeySource.FromFile(_temporary.Path, "setting")).Message.ShouldContain("it is a directory");
        Should.Throw<SettingException>(() => KeySource.FromFile(Key, "setting")).Message.ShouldNotContain("abababab");
    }
}
