import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.camunda.dmn.DmnEngine;
import org.camunda.dmn.parser.ParsedDmn;
import org.camunda.feel.api.EvaluationResult;
import org.camunda.feel.api.FeelEngineApi;
import org.camunda.feel.api.FeelEngineBuilder;
import org.camunda.feel.api.ParseResult;
import org.camunda.feel.context.Context;
import org.camunda.feel.context.CustomContext;
import org.camunda.feel.context.VariableProvider;
import org.camunda.feel.impl.JavaValueMapper;
import org.camunda.feel.syntaxtree.*;
import scala.Function1;
import scala.Option;
import scala.jdk.javaapi.CollectionConverters;

/** Reads a case per line, and writes it with the outcome in the libraries that Zeebe uses. */
public final class Judge {
  private static final JsonNodeFactory NODES = JsonNodeFactory.withExactBigDecimals(true);
  private static final ObjectMapper JSON = new ObjectMapper().setNodeFactory(NODES);

  private final FeelEngineApi feel;
  private final DmnEngine dmn = new DmnEngine.Builder().build();

  private Judge() {
    var now = ZonedDateTime.ofInstant(Instant.ofEpochSecond(1_700_000_000), ZoneId.of("Etc/UTC"));
    feel = FeelEngineBuilder.create().withCustomValueMapper(new Mapper()).withClock(() -> now).build();
  }

  public static void main(String[] arguments) throws Exception {
    JSON.enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS);
    var judge = new Judge();
    var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    var out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
    for (String line; (line = in.readLine()) != null; ) {
      var question = JSON.readTree(line);
      var outcome = JSON.writeValueAsString(judge.answer(question));
      out.println("{\"case\":" + line + ",\"zeebe\":" + outcome + "}");
    }
    out.flush();
  }

  private ObjectNode answer(JsonNode question) {
    var source = question.get("source").asText();
    var variables = (ObjectNode) question.get("variables");
    try {
      return question.get("form").asText().equals("model")
          ? decide(source, variables)
          : evaluate(source, question.get("input"), new Entries(variables));
    } catch (Exception | StackOverflowError thrown) {
      return problem("failed", thrown);
    }
  }

  private static ObjectNode problem(String outcome, Object cause) {
    var text = cause.toString();
    return NODES.objectNode().put(outcome, text.substring(Math.max(0, text.length() - 160)));
  }

  private ObjectNode evaluate(String source, JsonNode input, Context variables) {
    ParseResult parsed = input == null ? feel.parseExpression(source) : feel.parseUnaryTests(source);
    if (!parsed.isSuccess()) {
      return problem("refused", parsed.failure().message());
    }
    EvaluationResult found;
    if (input == null) {
      found = feel.evaluate(parsed.parsedExpression(), variables);
    } else {
      Object value = feel.evaluateExpression(input.asText(), variables).result();
      found = feel.evaluateWithInput(parsed.parsedExpression(), value, variables);
    }
    return found.isSuccess()
        ? NODES.objectNode().set("value", write(found.result()))
        : problem("failed", found.failure().message());
  }

  private ObjectNode decide(String xml, ObjectNode variables) {
    var parsed = dmn.parse(new ByteArrayInputStream(xml.getBytes(StandardCharsets.UTF_8)));
    if (parsed.isLeft()) {
      return problem("refused", parsed);
    }
    ParsedDmn model = parsed.toOption().get();
    Map<String, Object> entries = new HashMap<>();
    variables.properties().forEach(entry -> entries.put(entry.getKey(), entry.getValue()));
    var found = dmn.eval(model, "asked", entries);
    if (found.isLeft()) {
      return problem("failed", found.swap().toOption().get().failure().message());
    }
    Object value = found.toOption().get() instanceof DmnEngine.Result it ? it.value() : null;
    return NODES.objectNode().set("value", write(value));
  }

  /** Variables as the engine reads them: a context is never equal to another one. */
  private static final class Entries extends CustomContext {
    private final ObjectNode node;

    private Entries(ObjectNode node) {
      this.node = node;
    }

    @Override
    public VariableProvider variableProvider() {
      return new VariableProvider() {
        @Override
        public Option<Object> getVariable(String name) {
          return Option.apply(node.get(name));
        }

        @Override
        public scala.collection.Iterable<String> keys() {
          List<String> keys = new ArrayList<>();
          node.fieldNames().forEachRemaining(keys::add);
          return CollectionConverters.asScala(keys);
        }
      };
    }
  }

  /** Found by the decision engine as a service. */
  public static final class Mapper extends JavaValueMapper {
    @Override
    public Option<Object> unpackVal(Val value, Function1<Val, Object> inner) {
      return Option.apply(value);
    }

    @Override
    public Option<Val> toVal(Object value, Function1<Object, Val> inner) {
      return value instanceof JsonNode node ? Option.apply(read(node)) : Option.empty();
    }
  }

  private static Val read(JsonNode node) {
    return switch (node.getNodeType()) {
      case BOOLEAN -> new ValBoolean(node.asBoolean());
      case STRING -> new ValString(node.asText());
      case NUMBER -> {
        boolean isWhole = node.isIntegralNumber();
        var number = isWhole ? new BigDecimal(node.longValue()) : BigDecimal.valueOf(node.doubleValue());
        yield new ValNumber(new scala.math.BigDecimal(number));
      }
      case ARRAY -> {
        List<Val> items = new ArrayList<>();
        node.forEach(item -> items.add(read(item)));
        yield new ValList(CollectionConverters.asScala(items).toSeq());
      }
      case OBJECT -> new ValContext(new Entries((ObjectNode) node));
      default -> ValNull$.MODULE$;
    };
  }

  /** A value as a variable holds it; what it cannot hold is null. */
  private static JsonNode write(Object value) {
    if (value instanceof JsonNode node) {
      return node;
    }
    if (value instanceof ValBoolean it) {
      return NODES.booleanNode(it.value());
    }
    if (value instanceof ValNumber it) {
      boolean isWhole = it.value().isWhole();
      return isWhole
          ? NODES.numberNode(it.value().bigDecimal().toBigInteger())
          : NODES.numberNode(it.value().doubleValue());
    }
    if (value instanceof ValList it) {
      ArrayNode items = NODES.arrayNode();
      CollectionConverters.asJava(it.itemsAsSeq()).forEach(item -> items.add(write(item)));
      return items;
    }
    if (value instanceof ValContext it) {
      return it.context() instanceof Entries entries ? entries.node : write(it.context());
    }
    String text = text(value);
    return text == null ? NODES.nullNode() : NODES.textNode(text);
  }

  private static ObjectNode write(Context context) {
    ObjectNode entries = NODES.objectNode();
    CollectionConverters.asJava(context.variableProvider().getVariables())
        .forEach((key, entry) -> entries.set(String.valueOf(key), write(entry)));
    return entries;
  }

  private static String text(Object value) {
    if (value instanceof ValString it) {
      return it.value();
    }
    if (value instanceof ValTime it) {
      return it.value().format();
    }
    if (value instanceof ValLocalTime it) {
      return it.value().toString();
    }
    if (value instanceof ValDate it) {
      return it.value().toString();
    }
    if (value instanceof ValDateTime it) {
      return DateTimeFormatter.ISO_ZONED_DATE_TIME.format(it.value());
    }
    if (value instanceof ValLocalDateTime it) {
      return DateTimeFormatter.ISO_LOCAL_DATE_TIME.format(it.value());
    }
    boolean isDuration = value instanceof ValDayTimeDuration || value instanceof ValYearMonthDuration;
    return isDuration ? value.toString() : null;
  }
}
