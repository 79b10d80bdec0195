using System.Text;
using Torc.Cli.Shell;
using Torc.Protocols.Resp;

namespace Torc.Tests.Cli.Shell;

public sealed class SecretsTests
{
    [Theory]
    [InlineData("AUTH x", true)]
    [InlineData("\"auth\" ada x", true)]
    [InlineData("hello 3 AUTH ada x", true)]
    [InlineData("config set RequirePass x", true)]
    [InlineData("config set port 1 cluster-secret x", true)]
    [InlineData("acl setuser ada >x", true)]
    [InlineData("migrate h 1 k 0 1 AUTH2 ada x", true)]
    [InlineData("set auth x", false)]
    [InlineData("hello 3", false)]
    [InlineData("config get requirepass", false)]
    public void Commands_that_contain_a_password_are_detected(string line, bool isSecret)
    {
        using var command = new CommandBuffer();
        command.TryAddLine(Encoding.UTF8.GetBytes(line)).ShouldBeTrue();
        Secrets.AppearIn(command).ShouldBe(isSecret);
    }

    [Theory]
    [InlineData("Auth \"my pass", true)]
    [InlineData("config set requirepass 'x", true)]
    [InlineData("set greeting \"hello", false)]
    public void Unparsable_lines_that_may_contain_a_password_are_detected(string line, bool expected) => Secrets.MayAppearIn(line).ShouldBe(expected);
}
