using System.Text;
using Torc.Commands.Dumps;

namespace Torc.Tests.Commands.Dumps;

public sealed class JsonDumpTests
{
    private const string Type = "ReJSON-RL";

    [Fact]
    public void The_node_tree_of_version_0_loads()
    {
        byte[] payload = ModuleDumps.Of(Type, 0, 32, 2, 128, "a", 64, 4, 1, 16, "1", 8, -7, 4, 2.0, 128, "b", 2, "\"[");

        TextOf(payload).ShouldBe("""{"a":[null,true,-7,2.0],"b":"\"["}""");
        ModuleDumps.LoadCorrupted(payload);
    }

    [Fact]
    public void Version_2_loads_with_and_without_an_index()
    {
        TextOf(ModuleDumps.Of(Type, 2, "[1, 2]", 0)).ShouldBe("[1,2]");
        TextOf(ModuleDumps.Of(Type, 2, "[1, 2]", 1, "key", "index")).ShouldBe("[1,2]");
    }

    [Theory]
    [InlineData("A2616183F4F5F661623903E7", """{"a":[false,true,null],"b":-1000}""")]
    [InlineData("83F93C00FA47C35000FB3FF199999999999A", "[1.0,100000.0,1.1]")]
    [InlineData("83D84842FF02D84D44FEFF0001D855440000C03F", "[[-1,2],[-2,256],[1.5]]")]
    [InlineData("83D855449A99993ED85442CD34DA00010000429A3E", "[[0.3],[0.3],[0.3]]")]
    public void The_CBOR_of_version_4_loads(string cbor, string text)
    {
        byte[] payload = ModuleDumps.Of(Type, 4, Convert.FromHexString(cbor));

        TextOf(payload).ShouldBe(text);
        ModuleDumps.LoadCorrupted(payload);
    }

    [Fact]
    public void Excessive_nesting_is_refused()
    {
        object[] arrays = [.. Enumerable.Repeat<object[]>([64, 1], 100_000).SelectMany(static items => items), 1];

        ModuleDumps.Load(ModuleDumps.Of(Type, 0, arrays)).ShouldBeNull();
        ModuleDumps.Load(ModuleDumps.Of(Type, 4, Enumerable.Repeat((byte)0x81, 100_000).ToArray())).ShouldBeNull();
    }

    [Fact]
    public void Unknown_types_and_versions_are_named()
    {
        ValueDump.UnsupportedType(ModuleDumps.Of(Type, 3, "1")).ShouldBeNull();
        ValueDump.UnsupportedType(ModuleDumps.Of(Type, 99)).ShouldBe("module type ReJSON-RL (encoding version 99)");
        ValueDump.UnsupportedType(ModuleDumps.Of("graphdata", 4))
            .ShouldBe("module type graphdata (encoding version 4)");
        ValueDump.UnsupportedType([99]).ShouldBe("RDB type 99");
    }

    private static string TextOf(byte[] payload) =>
        Encoding.UTF8.GetString(ModuleDumps.Load(payload).ShouldNotBeNull());
}
