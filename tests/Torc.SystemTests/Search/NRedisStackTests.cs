using System.Runtime.InteropServices;
using NRedisStack;
using NRedisStack.RedisStackCommands;
using NRedisStack.Search;
using NRedisStack.Search.Aggregation;
using NRedisStack.Search.DataTypes;
using NRedisStack.Search.Literals.Enums;
using StackExchange.Redis;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Search;

/// <summary>NRedisStack with a connection to each of three nodes, in both protocols.</summary>
[Collection(SharedClusterTests.Name)]
public sealed class NRedisStackTests(SharedCluster shared) : IDisposable
{
    private readonly List<ConnectionMultiplexer> _connections = [];

    public void Dispose() => _connections.ForEach(static connection => connection.Dispose());

    [SystemTheory]
    [InlineData(RedisProtocol.Resp2)]
    [InlineData(RedisProtocol.Resp3)]
    public void Parts_of_a_document_are_read_and_changed(RedisProtocol protocol)
    {
        JsonCommands[] json = [.. Connect(protocol).Select(static node => node.JSON())];

        json[0].Set("net:doc", "$", new Tea("Assam", "black", 4, ["malt"])).ShouldBeTrue();
        json[1].NumIncrby("net:doc", "$.Price", 1.5).ShouldBe([5.5]);
        json[2].ArrAppend("net:doc", "$.Notes", "honey", "oak").ShouldBe([3]);
        json[0].ArrPop("net:doc", "$.Notes").Single().ToString().ShouldBe("\"oak\"");
        json[1].StrAppend("net:doc", " gold", "$.Name").ShouldBe([10]);
        json[2].Merge("net:doc", "$", new { Kind = "red" }).ShouldBeTrue();
        json[0].Type("net:doc", "$.Notes").ShouldBe([JsonType.ARRAY]);
        json[1].ObjKeys("net:doc", "$").Single().ShouldBe(["Name", "Kind", "Price", "Notes"], ignoreOrder: true);

        json[2].Get<Tea>("net:doc").ShouldBeEquivalentTo(new Tea("Assam gold", "red", 5.5, ["malt", "honey"]));
        json[0].Del("net:doc").ShouldBe(1);
    }

    [SystemTheory]
    [InlineData(RedisProtocol.Resp2)]
    [InlineData(RedisProtocol.Resp3)]
    public void Documents_are_found_and_summed(RedisProtocol protocol)
    {
        string index = $"net:teas:{protocol}";
        IDatabase[] nodes = Connect(protocol);
        SearchCommands[] search = [.. nodes.Select(static node => node.FT())];
        Schema schema = new Schema().AddTextField(new FieldName("$.Name", "name")).AddTagField(new FieldName("$.Kind", "kind"))
            .AddNumericField(new FieldName("$.Price", "price"), sortable: true).AddTagField(new FieldName("$.Notes[*]", "notes"));
        search[0].Create(index, new FTCreateParams().On(IndexDataType.JSON).Prefix("net:tea:"), schema).ShouldBeTrue();
        Tea[] teas = [new("Smoked leaves", "black", 6, ["pine"]), new("Morning leaf", "black", 3, ["malt", "honey"]),
            new("Spring buds", "white", 12, ["honey"])];
        for (int number = 0; number < teas.Length; number++)
            nodes[number].JSON().Set($"net:tea:{number}", "$", teas[number]).ShouldBeTrue();

        search[1].Search(index, new Query("@notes:{honey}").SetSortBy("price", ascending: false))
            .Documents.Select(static found => found.Id).ShouldBe(["net:tea:2", "net:tea:1"]);
        search[2].Search(index, new Query("smoking @price:[$least 10]").AddParam("least", 5)).ToJson().Single().ShouldContain("Smoked leaves");
        search[0].Search(index, new Query("@kind:{white}").ReturnFields("price")).Documents.Single()["price"].ToString().ShouldBe("12");
        search[1].Search(index, new Query("*").Limit(0, 0)).TotalResults.ShouldBe(3);
        AggregationResult kinds = search[2].Aggregate(index,
            new AggregationRequest("*").GroupBy("@kind", Reducers.Avg("@price").As("mean")).SortBy(SortedField.Asc("@mean")));
        (kinds.GetRow(0).GetString("kind"), kinds.GetRow(0).GetDouble("mean"), kinds.GetRow(1).GetLong("mean")).ShouldBe(("black", 4.5, 12));
        search[0].AggregateEnumerable(index, new AggregationRequest("*").Load(new FieldName("price")).Cursor(2))
            .Sum(static row => row.GetLong("price")).ShouldBe(21);

        Wait.Until("the index is built, so that its figures are complete", () => search[1].Info(index).Indexing == 0);
        InfoResult info = search[1].Info(index);
        (info.IndexName, info.NumDocs, info.Attributes.Length).ShouldBe((index, 3, 4));
        search[2].TagVals(index, "kind").Select(static value => value.ToString()).ShouldBe(["black", "white"], ignoreOrder: true);
        search[0].SpellCheck(index, "budz")["budz"].Keys.ShouldContain("buds");
        search[1].ProfileOnSearch(index, new Query("buds")).Item1.TotalResults.ShouldBe(1);
        search[2].DropIndex(index, dd: true).ShouldBeTrue();
    }

    [SystemTheory]
    [InlineData(RedisProtocol.Resp2)]
    [InlineData(RedisProtocol.Resp3)]
    public void Vector_search_and_suggestions_work(RedisProtocol protocol)
    {
        string index = $"net:cups:{protocol}";
        IDatabase[] nodes = Connect(protocol);
        Schema schema = new Schema().AddTagField("shop").AddFlatVectorField(
            "taste", Schema.VectorField.VectorType.FLOAT32, 2, Schema.VectorField.VectorDistanceMetric.EuclideanDistance);
        nodes[0].FT().Create(index, new FTCreateParams().Prefix("net:cup:"), schema).ShouldBeTrue();
        for (int number = 0; number < 6; number++)
            nodes[number % 3].HashSet($"net:cup:{number}", [new("shop", number % 2), new("taste", Bytes(number, 1))]);

        Query nearest = new Query("@shop:{1}=>[KNN 2 @taste $liked AS far]").AddParam("liked", Bytes(4.5f, 1)).SetSortBy("far").ReturnFields("far");
        nodes[1].FT().Search(index, nearest).Documents.Select(static found => (found.Id, (double)found["far"]))
            .ShouldBe([("net:cup:5", 0.25), ("net:cup:3", 2.25)]);
        nodes[2].FT().DropIndex(index, dd: true).ShouldBeTrue();

        nodes[0].FT().SugAdd("net:words", "oolong", 1).ShouldBe(1);
        nodes[1].FT().SugGet("net:words", "olo", fuzzy: true).ShouldBe(["oolong"]);
        nodes[2].FT().SugDel("net:words", "oolong").ShouldBeTrue();

        static byte[] Bytes(params float[] vector) => MemoryMarshal.AsBytes(vector.AsSpan()).ToArray();
    }

    private IDatabase[] Connect(RedisProtocol protocol)
    {
        foreach (TorcNode node in shared.Cluster.Nodes)
            _connections.Add(ConnectionMultiplexer.Connect($"127.0.0.1:{node.Port}",
                options => (options.Protocol, options.SyncTimeout) =
                (protocol, (int)Wait.Timeout.TotalMilliseconds)));
        _connections.ShouldAllBe(connection => connection.GetServers()[0].Protocol == protocol);
        return [.. _connections.Select(static connection => connection.GetDatabase())];
    }

    private sealed record Tea(string Name, string Kind, double Price, string[] Notes);
}
